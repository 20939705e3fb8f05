// Renders chats with a model's template, and tells what in them is trained on. data/sample_formats/ makes the chats of rows.
#pragma once

#include "rhea/chat/chat_template.h"
#include "rhea/chat/normalize/content_checks.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/targets.h"

#include <string>
#include <vector>

namespace rhea {

struct ChatOptions {
  TrainOn train_on;
  std::string chat_template;  // the path of one, or the name of one of the tokenizer's; empty: its default
  std::string chat_date;      // what templates take for today (strftime_now): bits do not depend on the day
  // The last response follows the whole generation prompt, also a <think> that finished turns lack. For prompts to sample from.
  bool keeps_generation_prompt = false;
};

class ChatRenderer {
 public:
  // tokenizer_path: what the tokenizer was loaded from; a chat template lies beside it. Throws UsageError or Error for a template
  // that is missing or wrong, and for a date that does not exist.
  ChatRenderer(const ChatOptions& options, const Tokenizer& tokenizer, const std::filesystem::path& tokenizer_path);

  // Throws Error beginning with `place`, also if the template drops a message.
  Sample render(std::vector<jinja::Value> messages, const jinja::Value& tools, const std::string& place) const;

  std::string describe() const;

 private:
  RenderedChat render_or_repair(ChatInput& input, std::set<std::string>& warnings) const;
  std::vector<TextSpan> find_targets(const ChatInput& input, const RenderedChat& rendered) const;
  void complete_generation_prompt(ChatInput input, Sample& sample) const;

  TrainOn train_on_;
  bool keeps_generation_prompt_;
  ChatTemplate template_;
  ChatInput fixed_;  // all but messages and tools
  std::string chat_date_;
  TemplateDialect dialect_;
  MessageChecker checker_;
};

}  // namespace rhea
