// Renders chats with a model's template, and tells what in them is trained on. data/sample_formats/ makes the chats of rows.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/normalize/content_checks.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/targets.h"

#include <memory>
#include <set>
#include <string>
#include <vector>

namespace rhea {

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

class ChatRenderer {
 public:
  // tokenizer_path: what the tokenizer was loaded from; a chat template lies beside it. Throws UsageError or Error for a template
  // that is missing or wrong, and for a date that does not exist.
  ChatRenderer(const ChatOptions& options, const Tokenizer& tokenizer, const std::filesystem::path& tokenizer_path);

  // Throws Error beginning with `place`, also if the template drops a message.
  Sample render(std::vector<jinja::Value> messages, const jinja::Value& own_tools, const std::string& place) const;

  std::string describe() const;

 private:
  ChatRenderer(const ChatOptions& options, ChatTemplate chat, const ChatInput& fixed, const Tokenizer& tokenizer);

  Sample render_chat(std::vector<jinja::Value> messages, const jinja::Value& tools) const;
  std::vector<jinja::Value> prepare(std::vector<jinja::Value> messages, std::set<std::string>& warnings) const;
  RenderedChat render_or_repair(ChatInput& input, std::set<std::string>& warnings) const;
  std::vector<TextSpan> find_targets(const ChatInput& input, const RenderedChat& rendered) const;
  bool renders_reasoning(ChatInput input, const std::string& text) const;
  std::string prompt_of(ChatInput input, std::size_t response) const;
  void complete_generation_prompt(const ChatInput& input, Sample& sample) const;
  void match_prompts(const ChatInput& input, Sample& sample) const;
  void check_template(const Tokenizer& tokenizer);

  ChatOptions options_;
  ChatTemplate template_;         // renders finished chats
  ChatTemplate prompt_template_;  // renders prompts: the same with the thinking mode
  ChatInput fixed_;               // all but messages and tools
  TemplateDialect dialect_;
  MessageChecker checker_;
  std::string opening_;  // generation_opening()
  bool drops_reasoning_;
  std::set<std::string> template_warnings_;
  jinja::Value default_tools_;
  std::shared_ptr<const ChatRenderer> tool_renderer_;  // for chats with tools; null: this one
};

}  // namespace rhea
