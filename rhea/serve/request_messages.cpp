#include "rhea/serve/request_messages.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"

#include <fmt/format.h>

namespace rhea::serve {
namespace {

// Some templates have roles of their own, such as Llama's "ipython".
void check_request_role(const JsonView& role, std::string_view template_source) {
  const std::string_view name = role.string();
  const auto is_quoted_by = [&](char quote) {
    return template_source.find(fmt::format("{0}{1}{0}", quote, name)) != std::string_view::npos;
  };
  if (canonical_role(name).empty() && (name.empty() || !(is_quoted_by('"') || is_quoted_by('\'')))) {
    role.refuse("expected system, developer, user, assistant or tool, got {:?}", name);
  }
}

void check_request_content(const JsonView& message) {
  if (!message.has("content")) {
    const bool has_calls = message.has("tool_calls") && message["tool_calls"].to_json() != "[]";
    if (!has_calls && !message.has("function_call")) {
      message.refuse(R"(expected "content" or "tool_calls")");
    }
    return;
  }
  const JsonView content = message["content"];
  const std::string_view role = canonical_role(message["role"].string());
  const bool is_text_role = role == "system" || role == "user" || role == "assistant";  // a tool may return any JSON
  if (is_text_role && !content.is_string() && !content.is_array()) {
    content.refuse("expected a string or a list of content parts");
  }
}

}  // namespace

std::vector<jinja::Value> read_request_messages(const JsonView& list, std::string_view template_source) {
  for (const JsonView& message : list.items()) {
    if (message.is_object() && message.has("role")) {
      check_request_role(message["role"], template_source);
      check_request_content(message);
    }
  }
  return read_messages(list);
}

}  // namespace rhea::serve
