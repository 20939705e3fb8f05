// A conversation with a model: what was said, and the prompt that asks for the next answer.
//
//   Conversation conversation(find_chat_template("", path, "chat.template"), *tokenizer, {.variables = ...});
//   const auto prompt = conversation.ask("Hello!");
//   ...                                              // the model answers prompt.tokens: rhea/inference/generate.h
//   conversation.add_answer("Hi! How can I help?");
#pragma once

#include "rhea/chat/answer_end.h"
#include "rhea/chat/chat_template.h"
#include "rhea/chat/response_format.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

struct ConversationOptions {
  TemplateVariables variables = {};  // of the template: special_token_variables()
  std::string system = {};           // what the model is told before all else; empty: nothing
  bool thinking = true;              // false: asks the template for answers without thoughts
  std::int64_t context = 0;          // how many tokens the model can have before it, the answer included
  std::int64_t answer_room = 0;      // how many of these to leave for an answer, at least
};

class Conversation {
 public:
  Conversation(ChatTemplate chat_template, const Tokenizer& tokenizer, ConversationOptions options);

  struct Prompt {
    std::vector<std::int32_t> tokens;
    std::int64_t forgotten = 0;  // questions that went, with their answers, because the context was full: the oldest ones
    bool in_thought = false;     // it ends in <think>
    std::string text = {};
  };
  // Throws Error if the template does not take the conversation, or if the question alone is too long; it is forgotten then.
  Prompt ask(std::string_view question);
  // To the last question, without thoughts. An empty one takes the question back.
  void add_answer(std::string_view answer);

  void reset() { turns_.clear(); }
  void set_system(std::string text) { options_.system = std::move(text); }

  const AnswerEnd& answer_end() const { return end_; }
  const ResponseFormat& response_format() const { return format_; }
  const ChatTemplate& chat_template() const { return template_; }

 private:
  struct Turn {
    std::string question, answer;
  };
  std::string render(const std::vector<Turn>& turns) const;

  ChatTemplate template_;
  const Tokenizer& tokenizer_;
  ConversationOptions options_;
  std::vector<Turn> turns_;  // the last one may still wait for its answer
  AnswerEnd end_;
  ResponseFormat format_;
};

}  // namespace rhea
