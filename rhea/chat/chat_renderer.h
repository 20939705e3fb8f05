// Renders chats with a model's template, and tells what in them is trained on. data/sample_formats/ makes the chats of rows.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/normalize/content_checks.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/targets.h"

#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct PromptEnd;
struct ResponseFormat;

struct ChatOptions {
  TrainOn train_on;
  std::string chat_template;  // the path of one, or the name of one of the tokenizer's; empty: its default
  std::string chat_date;      // what templates take for today (strftime_now): bits do not depend on the day
  // The last response follows the whole generation prompt, also a <think> that finished turns lack. For prompts to sample from.
  bool keeps_generation_prompt = false;
  // A mode of prompt_settings.h. With any but "verbatim", the last response follows exactly the prompt of build_prompt().
  std::string thinking = "verbatim";
  std::string system_prompt = {};         // for chats without a system message
  std::string chat_template_kwargs = {};  // a JSON object
  std::string tools = {};                 // a JSON array, for chats without tools
};

struct Chat {
  std::vector<jinja::Value> messages;
  jinja::Value tools = {};            // None: ChatOptions::tools
  TemplateVariables variables = {};   // they override those of ChatOptions
  bool trains_all_responses = false;  // that are not masked, whatever ChatOptions::train_on
};

class ChatRenderer {
 public:
  // tokenizer_path: what the tokenizer was loaded from; a chat template lies beside it. Throws UsageError or Error for a template
  // that is missing or wrong, and for a date that does not exist.
  ChatRenderer(const ChatOptions& options, const Tokenizer& tokenizer, const std::filesystem::path& tokenizer_path);

  // Throws Error beginning with `place`, also if the template drops a message.
  //
  // Many templates rewrite earlier responses, such as by dropping a thought. With `rest`, those are no targets here. It gets the
  // chat up to the last of them, in which they alone are unmasked, or no messages.
  Sample render(Chat chat, const std::string& place, std::vector<jinja::Value>* rest = nullptr) const;

  // Returns the prompt that asks for the next response. Throws Error if the template rejects the messages.
  std::string render_prompt(Chat chat) const;

  // Tells whether a text has been through the template already: it begins with markup, and asks for a response as a prompt does.
  bool is_rendered_prompt(std::string_view text) const;

  std::string describe() const;

 private:
  ChatRenderer(const ChatOptions& options, ChatTemplate chat, ChatInput fixed, const Tokenizer& tokenizer);

  jinja::Value tools_of(const jinja::Value& own_tools) const;  // an empty list stands for none
  const ChatRenderer& renderer_for(const Chat& chat) const;
  Sample render_chat(Chat chat, std::vector<jinja::Value>* rest) const;
  ChatInput prepare(Chat chat, std::set<std::string>& warnings) const;
  RenderedChat render_or_repair(ChatInput& input, std::set<std::string>& warnings) const;
  std::vector<TextSpan> find_targets(const ChatInput& input, const RenderedChat& rendered, TrainOn train_on) const;
  std::string prompt_of(const ChatInput& input, std::size_t response) const;
  void complete_generation_prompt(const ChatInput& input, Sample& sample) const;
  PromptEnd prompt_end(const ChatInput& input) const;
  bool has_as_generated(const std::string& text, const ChatInput& input, std::size_t response) const;
  // Leaves the responses up to the last one that `text` has otherwise than it is generated.
  void keep_rewritten_responses(const ChatInput& input, const std::string& text, std::span<const std::size_t> dropped,
                                std::vector<std::size_t>& responses) const;
  // Returns false if the response still lacks its reasoning.
  bool align_last_response(const ChatInput& input, const std::string& prompt, bool needs_graft, bool lacks_reasoning,
                           Sample& sample) const;
  void check_template(const Tokenizer& tokenizer);

  ChatOptions options_;
  ChatTemplate template_;         // renders finished chats
  ChatTemplate prompt_template_;  // renders prompts: the same with the thinking mode
  ChatInput fixed_;               // all but messages and tools
  TemplateDialect dialect_;
  MessageChecker checker_;
  std::string opening_;  // generation_opening()
  bool drops_reasoning_;
  bool ends_with_eos_alone_ = false;  // no other stop token precedes it in a finished chat, as in OLMo 3's and gpt-oss's
  std::shared_ptr<const ResponseFormat> format_;
  std::set<std::string> template_warnings_;
  jinja::Value default_tools_;
  std::shared_ptr<const ChatRenderer> tool_renderer_;  // for chats with tools; null: this one
};

}  // namespace rhea
