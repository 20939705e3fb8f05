// Turns the messages of a chat request into a prompt. Any thread may call the members.
#pragma once

#include "rhea/chat/answer_end.h"
#include "rhea/chat/chat_template.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/response_format.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rhea {
struct TrainedTask;
}

namespace rhea::serve {

class ChatFormat {
 public:
  // Throws Error if the template cannot render a simple chat.
  ChatFormat(ChatTemplate chat_template, const Tokenizer& tokenizer, TemplateVariables special_tokens);

  // Renders the prompt for the next response. Throws Error if the template rejects the messages or would drop tool calls.
  [[nodiscard]] std::string render(std::vector<jinja::Value> messages, const jinja::Value& tools,
                                   const TemplateVariables& options) const;

  // Returns what must follow the prompt for a response without reasoning.
  [[nodiscard]] std::string text_before_answer(std::string_view prompt) const;

  // Tells whether the template has a place for the tools of a request.
  [[nodiscard]] bool shows_tools() const { return shows_tools_; }

  [[nodiscard]] const AnswerEnd& answer_end() const { return answer_end_; }
  [[nodiscard]] const std::string& source() const { return template_.source(); }
  [[nodiscard]] const std::shared_ptr<const ResponseFormat>& responses() const { return responses_; }

  // The table whose rows the model takes as messages; null for any other model.
  [[nodiscard]] const TrainedTask* table() const { return table_.get(); }
  void set_table(std::shared_ptr<const TrainedTask> table) { table_ = std::move(table); }

 private:
  [[nodiscard]] const TemplateDialect& dialect_for(const jinja::Value& tools) const;

  ChatTemplate template_;
  TemplateVariables special_tokens_;
  TemplateDialect dialect_;
  TemplateDialect tool_dialect_;         // for requests with tools
  TemplateDialect empty_tools_dialect_;  // for requests that turn off the default tools
  AnswerEnd answer_end_;
  std::shared_ptr<const ResponseFormat> responses_;
  bool shows_tools_ = false;
  std::shared_ptr<const TrainedTask> table_;
};

}  // namespace rhea::serve
