#include "rhea/data/sample_formats/logs/logged_reply.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/core/json_text.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/logs/logged_request.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

std::string defect_of_reply(const ApiReply& reply) {
  constexpr std::size_t kShown = 80;
  if (reply.ending != ReplyEnding::kNormal) {
    return fmt::format("the logged response was cut off or refused ({})",
                       reply.ending == ReplyEnding::kRefused ? "refusal" : shortened(printable(reply.reason), kShown));
  }
  if (!std::ranges::all_of(reply.tool_calls, is_valid_json, &ApiToolCall::arguments)) {
    return "the logged response has a tool call whose arguments are not valid JSON";
  }
  if (reply.tool_calls.empty() && is_spelling_of(reply.reason, {"tool_calls", "tool_use"})) {
    return "the logged response has ended for a tool call, but has none";
  }
  if (reply.has_envelope && reply.tool_calls.empty() && has_unfinished_reasoning(reply.text)) {
    return "the logged response was cut off before its answer";
  }
  return trimmed(reply.text).empty() && reply.tool_calls.empty() ? "the logged response is empty" : "";
}

jinja::Value message_of_reply(const ApiReply& reply) {
  jinja::Value message = make_message("assistant", reply.text);
  if (!reply.reasoning.empty()) {
    message = with_field(message, "reasoning_content", reply.reasoning);
  }
  std::vector<jinja::Value> calls;
  for (const ApiToolCall& call : reply.tool_calls) {
    const jinja::Value arguments = call.has_text_arguments ? call.arguments : parse_if_string(call.arguments, "arguments");
    calls.push_back(jinja::Value::dictionary(
        {{"name", call.name}, {"arguments", arguments}, {"id", call.id.empty() ? jinja::Value() : jinja::Value(call.id)}}));
  }
  return calls.empty() ? message : with_field(message, "tool_calls", jinja::Value::list(std::move(calls)));
}

// The other keys of a bare message may keep it out of the loss, or are named as unknown.
jinja::Value with_keys_of(const JsonView& written, jinja::Value message) {
  for (const auto& [name, value] : written.fields()) {
    if (!is_spelling_of(name, {"role", "content", "parts", "message", "tool_calls", "function_call", "reasoning_content"})) {
      message = with_field(message, name, to_jinja(value));
    }
  }
  return message;
}

// A list of ordinary messages may be several turns.
bool is_list_of_one_reply(const JsonView& list, bool may_be_parts) {
  return may_be_parts && std::ranges::all_of(list.items(), [](const JsonView& item) { return names_member(item, {"type"}); });
}

}  // namespace

ChatRecord read_logged_reply(const JsonView& field, bool may_be_parts) {
  JsonParser parser;
  const std::optional<JsonView> body = as_structure(field, parser);
  const ApiReply reply = body ? read_api_reply(*body) : ApiReply();
  if (reply.ending == ReplyEnding::kNotAReply || reply.ending == ReplyEnding::kError ||
      (body->is_array() && !reply.has_envelope && !is_list_of_one_reply(*body, may_be_parts))) {
    return {};
  }
  if (std::string defect = defect_of_reply(reply); !defect.empty()) {
    return {.defect = std::move(defect)};
  }
  try {
    const jinja::Value message = message_of_reply(reply);
    return {.messages = normalize_message(body->is_object() && !reply.has_envelope ? with_keys_of(*body, message) : message)};
  } catch (const jinja::Problem& problem) {
    field.refuse("{}", problem.what());
  }
}

bool is_error_envelope(const JsonView& field) {
  JsonParser parser;
  std::optional<JsonView> body = as_structure(field, parser);
  if (body && body->is_array()) {
    const std::vector<JsonView> items = body->items();
    body = items.size() == 1 ? std::optional(items.front()) : std::nullopt;
  }
  const auto is_of_envelope = [](std::string_view name) {
    return is_spelling_of(name, {"error", "errors", "type", "object", "status", "status_code", "code", "message", "detail",
                                 "param", "id", "request_id", "body", "headers", "model"});
  };
  if (!body || !body->is_object() ||
      (read_api_reply(*body).ending != ReplyEnding::kError && !names_member(*body, {"status_code"}))) {
    return false;
  }
  const auto error = find_member(*body, {"error"});
  return (error && names_member(*error, {"message"}) && names_member(*error, {"code", "type"})) ||
         (!read_api_reply(*body).has_envelope && std::ranges::all_of(body->names(), is_of_envelope));
}

bool holds_api_output(const JsonView& field) {
  const ApiReply reply = read_api_reply(field);
  return (reply.ending != ReplyEnding::kNotAReply && reply.ending != ReplyEnding::kError) || is_error_envelope(field);
}

// Of two replies, only the user knows which is meant.
std::string_view find_reply_field(const JsonView& record, std::string_view prompt) {
  std::vector<std::string_view> found;
  for (const auto& [name, value] : record.fields()) {
    const ApiReply reply = name == prompt || value.is_array() ? ApiReply() : read_api_reply(value);
    if (reply.has_envelope || (reply.ending == ReplyEnding::kError && holds_api_output(value))) {
      found.push_back(name);
    }
  }
  return found.size() == 1 ? found.front() : "";
}

// Unlike a text, an assistant's message is no mere reference.
std::string_view find_reply_to_messages(const JsonView& record, std::string_view messages) {
  if (const std::string_view reply = find_reply_field(record, messages); !reply.empty()) {
    return reply;
  }
  for (const std::string_view name : kResponseNames) {
    const auto field = match_field(record, name);
    if (field && record[*field].is_object() && read_api_reply(record[*field]).ending == ReplyEnding::kNormal) {
      return *field;
    }
  }
  return {};
}

bool maps_response_into_error(const JsonView& record, const ColumnMap& columns) {
  return std::ranges::any_of(columns.entries(), [&record](const auto& entry) {
    const std::string_view root = root_field(record, entry.second);
    return is_one_of_fields(entry.first, kResponseNames) && !root.empty() &&
           read_api_reply(record[root]).ending == ReplyEnding::kError;
  });
}

std::string enclosing_reply_defect(const JsonView& record, std::string_view path) {
  std::size_t end = path.find_first_of(".[");
  if (end == std::string_view::npos || path.ends_with("eason") || path.ends_with("okens")) {
    return {};  // a task may be to predict the reason or the count
  }
  for (; end != std::string_view::npos; end = path.find_first_of(".[", end + 1)) {
    JsonParser parser;
    const std::optional<JsonView> outer = find_field(record, path.substr(0, end));
    const std::optional<JsonView> object = outer ? as_structure(*outer, parser) : std::nullopt;
    const ReplyEnding ending = object ? stated_ending(*object) : ReplyEnding::kNotAReply;
    if (ending == ReplyEnding::kCutOff || ending == ReplyEnding::kRefused ||
        (object && find_member(*object, {"incomplete_details"}))) {
      return "the logged response was cut off or refused";
    }
  }
  return {};
}

std::string failed_call_defect(const JsonView& record) {
  if (reports_api_error(record)) {
    return "the logged call has failed";
  }
  if (!scalar_member(record, {"previous_response_id"}).empty()) {
    return stored_context_defect(record);
  }
  const ReplyEnding ending = stated_ending(record);
  return ending == ReplyEnding::kNotAReply || ending == ReplyEnding::kNormal ? "" : "the logged response was cut off or refused";
}

}  // namespace rhea
