#include "rhea/chat/normalize/template_dialect.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {
namespace {

using jinja::Value;

constexpr const char* kProbeCallId = "a12345678";  // Mistral's templates demand nine characters

Value probe_call(const Value& arguments) {
  const Value function = Value::dictionary({{"name", "lookup"}, {"arguments", arguments}});
  const Value call = Value::dictionary({{"id", kProbeCallId}, {"type", "function"}, {"function", function}});
  return with_field(make_message("assistant", ""), "tool_calls", Value::list({call}));
}

// Returns the shortest conversation in which `role` has this content.
std::vector<Value> probe_conversation(std::string_view role, const Value& content, const Value& call) {
  const Value message = Value::dictionary({{"role", role}, {"content", content}}), user = make_message("user", "Hello");
  if (role == "user") {
    return {message};
  }
  if (role == "system") {
    return {message, user};
  }
  if (role == "assistant") {
    return {user, message};
  }
  return {user, call, with_field(message, "tool_call_id", kProbeCallId)};
}

// Tells whether both probe words are rendered, and none of the `symptoms` of a wrong form.
bool passes_probe(const ChatTemplate& chat_template, ChatInput input, std::vector<Value> messages,
                  std::initializer_list<std::string_view> symptoms) {
  input.messages = Value::list(std::move(messages));
  try {
    const std::string text = chat_template.render(input).text;
    const auto occurs = [&](std::string_view word) { return text.find(word) != std::string::npos; };
    return occurs("probe_a") && occurs("probe_b") && std::ranges::none_of(symptoms, occurs);
  } catch (const Error&) {
    return false;
  }
}

// Moves the reasoning before </think> in a response's content to a field of its own.
Value with_separate_reasoning(const Value& message) {
  const std::string content = content_text(message);
  const std::size_t close = content.rfind(kThinkClose);
  const auto has_field = [&message](std::string_view key) { return !string_field(message, key).empty(); };
  if (close == std::string::npos || !is_assistant(message) || std::ranges::any_of(kReasoningKeys, has_field)) {
    return message;
  }
  std::string_view thought = trimmed(std::string_view(content).substr(0, close));
  thought = trimmed(thought.substr(thought.starts_with(kThinkOpen) ? kThinkOpen.size() : 0));
  const Value answer = without_reasoning(message);
  return thought.empty() ? answer : with_field(answer, "thinking", thought);
}

bool can_merge(const Value& first, const Value& second) {
  const auto is_plain = [](const Value& message) {
    const auto has = [&](std::string_view key) { return get_field(message, key).truth(); };
    return string_field(message, "role") != "tool" && !has("tool_calls") && std::ranges::none_of(kReasoningKeys, has);
  };
  return string_field(first, "role") == string_field(second, "role") && is_masked(first) == is_masked(second) &&
         is_plain(first) && is_plain(second);
}

}  // namespace

Value probe_tools() {
  const Value query = Value::dictionary({{"type", "string"}, {"description", "A word"}});
  const Value parameters = Value::dictionary(
      {{"type", "object"}, {"properties", Value::dictionary({{"query", query}})}, {"required", Value::list({"query"})}});
  const Value function = Value::dictionary({{"name", "lookup"}, {"description", "Looks it up"}, {"parameters", parameters}});
  return Value::list({Value::dictionary({{"type", "function"}, {"function", function}})});
}

TemplateDialect::TemplateDialect(const ChatTemplate& chat_template, const ChatInput& fixed)
    : separates_reasoning_(harmony::is_template(chat_template.source())) {
  const Value object = Value::dictionary({{"probe_a", "probe_b"}}), json = jinja::to_json(object, {});
  const Value parts = Value::list({make_text_part("probe_a"), make_text_part("probe_b")}), user = make_message("user", "Hello");
  takes_object_arguments_ = passes_probe(chat_template, fixed, {user, probe_call(object)}, {"{'probe_a'"});
  takes_string_arguments_ = passes_probe(chat_template, fixed, {user, probe_call(json)}, {"\\\"probe_a"});
  const Value other = Value::dictionary({{"query", "tea"}});  // so that only a rendered result has the probe words
  const Value call = probe_call(takes_object_arguments_ ? other : Value(jinja::to_json(other, {})));
  for (const char* role : {"system", "user", "assistant", "tool", "ipython"}) {
    if (passes_probe(chat_template, fixed, probe_conversation(role, parts, call), {"'text'", "\"text\""})) {
      roles_with_parts_.emplace(role);
    }
    if (passes_probe(chat_template, fixed, probe_conversation(role, object, call), {"'probe_a'"})) {
      roles_with_objects_.emplace(role);
    }
  }
}

Value TemplateDialect::adapt(Value message) const {
  if (separates_reasoning_) {
    message = with_separate_reasoning(message);
  }
  const auto& roles = has_text_parts(message) ? roles_with_parts_ : roles_with_objects_;
  if (!get_field(message, "content").is_string() && !roles.contains(string_field(message, "role"))) {
    message = with_field(message, "content", content_text(message));
  }
  std::vector<Value> calls = list_field(message, "tool_calls");
  if (calls.empty()) {
    return message;
  }
  for (Value& call : calls) {
    call = adapt_call(call);
  }
  return with_field(message, "tool_calls", Value::list(std::move(calls)));
}

Value TemplateDialect::adapt_call(const Value& call) const {
  const Value function = get_field(call, "function"), arguments = get_field(function, "arguments");
  if (arguments.is_string() && !takes_string_arguments_) {
    return with_field(call, "function", with_field(function, "arguments", parse_if_string(arguments, "tool call arguments")));
  }
  if (arguments.dictionary() != nullptr && !takes_object_arguments_ && takes_string_arguments_) {
    return with_field(call, "function", with_field(function, "arguments", jinja::to_json(arguments, {})));
  }
  return call;
}

std::vector<Value> make_roles_alternate(const std::vector<Value>& messages) {
  std::vector<Value> result;
  bool changed = false;
  for (const Value& message : messages) {
    if (!result.empty() && can_merge(result.back(), message)) {
      result.back() = with_field(result.back(), "content", content_text(result.back()) + "\n\n" + content_text(message));
      changed = true;
      continue;
    }
    if (is_assistant(message) && (result.empty() || (result.size() == 1 && string_field(result[0], "role") == "system"))) {
      result.push_back(make_message("user", ""));
      changed = true;
    }
    result.push_back(message);
  }
  return changed ? result : std::vector<Value>();
}

}  // namespace rhea
