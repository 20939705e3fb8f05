#include "rhea/serve/chat_format.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"

#include <algorithm>
#include <ctime>

namespace rhea::serve {

ChatFormat::ChatFormat(ChatTemplate chat_template, const Tokenizer& tokenizer, TemplateVariables special_tokens)
    : template_(std::move(chat_template)),
      special_tokens_(std::move(special_tokens)),
      dialect_(template_, {.messages = {}, .variables = special_tokens_}),
      tool_dialect_(dialect_),
      empty_tools_dialect_(dialect_),
      answer_end_(find_answer_end(template_, tokenizer, special_tokens_)),
      responses_(
          std::make_shared<const ResponseFormat>(ResponseFormat::of(template_, {.messages = {}, .variables = special_tokens_}))) {
  if (const ChatTemplate* tool_use = template_.tool_use()) {
    ChatInput input{.messages = {}, .tools = probe_tools(), .variables = special_tokens_};
    tool_dialect_ = TemplateDialect(*tool_use, input);
    input.tools = jinja::Value::list({});
    empty_tools_dialect_ = TemplateDialect(*tool_use, input);
  }
  const jinja::Value tools = probe_tools();
  const jinja::Value function = get_field(jinja::iterate(tools).front(), "function");
  failure_of([&] {
    shows_tools_ = render({make_message("user", "?")}, tools, {}).find(string_field(function, "name")) != std::string::npos;
  });
}

const TemplateDialect& ChatFormat::dialect_for(const jinja::Value& tools) const {
  if (tools.is_none()) {
    return dialect_;
  }
  return tools.truth() ? tool_dialect_ : empty_tools_dialect_;
}

std::string ChatFormat::render(std::vector<jinja::Value> messages, const jinja::Value& tools,
                               const TemplateVariables& options) const {
  const TemplateDialect& dialect = dialect_for(tools);
  for (const jinja::Value& message : messages) {
    if (!list_field(message, "tool_calls").empty() && !dialect.renders_tool_calls()) {
      fail("the messages contain tool calls, which this model's chat template would drop");
    }
  }
  ChatInput input{.messages = jinja::Value::list(dialect.adapt(std::move(messages), options)),
                  .tools = dialect.adapt_tools(tools),
                  .variables = special_tokens_};
  input.variables.insert(input.variables.end(), options.begin(), options.end());
  const std::time_t now = std::time(nullptr);
  localtime_r(&now, &input.now);
  return build_prompt(template_, std::move(input));
}

std::string ChatFormat::text_before_answer(std::string_view prompt) const {
  return rhea::text_before_answer(template_, *responses_, prompt);
}

}  // namespace rhea::serve
