#include "rhea/chat/conversation.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"

#include <algorithm>
#include <ctime>
#include <iterator>

namespace rhea {

Conversation::Conversation(ChatTemplate chat_template, const Tokenizer& tokenizer, ConversationOptions options)
    : template_(std::move(chat_template)), tokenizer_(tokenizer), options_(std::move(options)) {
  if (!options_.thinking) {
    options_.variables.emplace_back(kThinkingVariable, false);
  }
  end_ = find_answer_end(template_, tokenizer_, options_.variables);
  format_ = ResponseFormat::of(template_, {.messages = {}, .variables = options_.variables});
}

std::string Conversation::render(const std::vector<Turn>& turns) const {
  std::vector<jinja::Value> messages;
  if (!options_.system.empty()) {
    messages.push_back(make_message("system", options_.system));
  }
  for (const Turn& turn : turns) {
    messages.push_back(make_message("user", turn.question));
    if (!turn.answer.empty()) {
      messages.push_back(make_message("assistant", turn.answer));
    }
  }
  ChatInput input{.messages = jinja::Value::list(std::move(messages)), .variables = options_.variables};
  const std::time_t now = std::time(nullptr);
  localtime_r(&now, &input.now);
  const std::string prompt = build_prompt(template_, std::move(input));
  return prompt + (options_.thinking ? "" : text_before_answer(template_, format_, prompt));
}

Conversation::Prompt Conversation::ask(std::string_view question) {
  std::vector<Turn> turns = turns_;  // an error leaves the conversation as it was
  turns.push_back({std::string(question), ""});
  const auto encoded = [&] {
    Prompt prompt{.tokens = {}, .text = render(turns)};
    std::ranges::transform(tokenizer_.encode_located(prompt.text), std::back_inserter(prompt.tokens), &LocatedToken::id);
    prompt.in_thought = !format_.thought_opened_by(prompt.text).empty();
    return prompt;
  };
  const std::int64_t most = options_.context - options_.answer_room;
  Prompt prompt = encoded();
  std::int64_t forgotten = 0;
  // Half the context is emptied at once: the model reads its whole prompt again when the beginning changes.
  while (std::ssize(prompt.tokens) > (forgotten == 0 ? most : std::min(most, options_.context / 2)) && turns.size() > 1) {
    turns.erase(turns.begin());
    prompt = encoded();
    prompt.forgotten = ++forgotten;
  }
  if (std::ssize(prompt.tokens) > most) {
    fail("this message has {} tokens, but the model can read only {}", prompt.tokens.size(), most);
  }
  if (lacks_picture(tokenizer_, prompt.tokens)) {
    log_warning("{}. To send one: /image FILE", kLacksPicture);
  }
  turns_ = std::move(turns);
  return prompt;
}

void Conversation::add_answer(std::string_view answer) {
  if (answer.empty()) {
    turns_.pop_back();
  } else {
    turns_.back().answer = answer;
  }
}

}  // namespace rhea
