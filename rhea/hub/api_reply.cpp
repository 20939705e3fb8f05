#include "rhea/hub/api_reply.h"

#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr int kReplyLevels = 6;  // of wrappers

int error_status_of(const JsonView& object) {
  for (const std::string_view name : {"status_code", "http_status", "status", "code"}) {
    if (name == "code" && !names_member(object, {"message", "msg", "detail", "error", "error_message"})) {
      continue;  // of an account or a product
    }
    std::string text = scalar_member(object, {name});
    if (text.ends_with(".0")) {
      text.resize(text.size() - 2);  // as pandas writes a column with gaps
    }
    if (const int status = parse_number<int>(text).value_or(0); status >= 400 && status < 600) {
      return status;
    }
  }
  return 0;
}

// Some gateways write an error with empty members into every reply.
bool is_blank_error(const JsonView& error) {
  if (error.is_object()) {
    return std::ranges::all_of(error.fields(), [](const auto& field) { return is_blank_error(field.second); });
  }
  return is_spelling_of(error.to_json(),
                        {"null", "\"\"", "[]", "false", "0", "\"false\"", "\"0\"", "\"none\"", "\"null\"", "\"nan\"", "\"n/a\""});
}

// What lies deeper is more exact.
void collect_error(const JsonView& written, int levels, ApiError& error) {
  JsonParser parser;
  const JsonView value = as_structure(written, parser).value_or(written);
  if (value.is_string()) {
    error.message = value.string();
  }
  if (levels == 0) {
    return;
  }
  if (value.is_array() && !value.items().empty()) {
    collect_error(value.items().front(), levels - 1, error);
  }
  const auto take = [&value](std::string& field, MemberNames names) {
    if (std::string text = scalar_member(value, names); !text.empty()) {
      field = std::move(text);
    }
  };
  take(error.type, {"type", "error_type", "status"});
  take(error.code, {"code", "error_code"});
  take(error.parameter, {"param"});
  if (const int status = error_status_of(value); status != 0) {
    error.status = status;
  }
  for (const std::string_view name : {"body", "error", "errors", "detail", "error_message", "message", "msg"}) {
    if (const auto inner = find_member(value, {name})) {
      collect_error(*inner, levels - 1, error);
    }
  }
  if (const std::vector<JsonView> place = list_member(value, {"loc"}); place.size() > 1 && place[1].is_string()) {
    error.parameter = place[1].string();  // pydantic's ["body", "seed"]
    error.message += ": " + error.parameter;
  }
}

// Google's Python clients write the reason as the number or the full name of an enum.
std::string finish_reason_of(const JsonView& object) {
  constexpr std::string_view kEnum = "FinishReason.";
  const std::string reason = scalar_member(object, {"finish_reason"});
  if (reason == "1" || reason == "2") {
    return reason == "1" ? "STOP" : "MAX_TOKENS";
  }
  if (reason.starts_with(kEnum)) {
    return reason.substr(kEnum.size());
  }
  const std::string own = scalar_member(object, {"finish_reason", "stop_reason", "done_reason", "completion_reason"});
  if (reason.empty() && parse_number<double>(scalar_member(object, {"stop_reason"}))) {
    return {};  // vLLM names the stop token by its id
  }
  const auto details = own.empty() ? find_member(object, {"incomplete_details"}) : std::nullopt;
  return details ? scalar_member(*details, {"reason"}) : own;
}

ReplyEnding ending_of_reason(std::string_view reason) {
  if (is_spelling_of(reason, {"stop", "eos", "eos_token", "end_turn", "stop_sequence", "complete", "completed", "finish",
                              "tool_calls", "tool_call", "tool_use", "function_call"})) {
    return ReplyEnding::kNormal;
  }
  if (is_spelling_of(reason, {"length", "max_tokens", "max_output_tokens", "model_length", "model_context_window_exceeded"})) {
    return ReplyEnding::kCutOff;
  }
  const bool is_refused = is_spelling_of(reason, {"refusal", "content_filter", "content_filtered", "safety"});
  return is_refused ? ReplyEnding::kRefused : ReplyEnding::kBrokenOff;
}

// The first ending that is not normal stays.
void end_reply(ReplyEnding ending, std::string reason, ApiReply& reply) {
  if (reply.ending == ReplyEnding::kNormal) {
    reply.ending = ending;
    reply.reason = std::move(reason);
  }
}

// Any level of a reply may tell how it ended.
void apply_ending(const JsonView& object, ApiReply& reply) {
  std::string reason = finish_reason_of(object);
  for (const std::string_view name : object.names()) {
    if (reason.empty() && is_spelling_of(name, {"response_metadata", "metadata", "meta", "details", "generation_info"})) {
      reason = finish_reason_of(object[name]);
    }
  }
  if (reason.empty() && (!list_member(object, {"output"}).empty() || scalar_member(object, {"object"}) == "response" ||
                         scalar_member(object, {"type"}) == "message")) {
    reason = scalar_member(object, {"status"});
  }
  if (scalar_member(object, {"done"}) == "false") {
    reason = "not done";
  }
  if (!reason.empty()) {
    end_reply(ending_of_reason(reason), reason, reply);
  }
  reply.has_envelope = reply.has_envelope || !reason.empty() || names_member(object, {"usage", "done"});
}

void add_tool_call(const JsonView& call, ApiReply& reply) {
  const JsonView function = find_member(call, {"function"}).value_or(call);
  ApiToolCall read{
      .id = scalar_member(call, {"call_id", "tool_use_id", "id"}), .name = scalar_member(function, {"name"}), .arguments = "{}"};
  const auto arguments = find_member(function, {"arguments", "parameters", "args", "input"});
  if (arguments && !arguments->is_string()) {
    read.arguments = arguments->to_json();
  } else if (arguments && !trimmed(arguments->string()).empty()) {
    read.arguments = arguments->string();
    read.has_text_arguments = true;
  }
  if (read.name.empty() && read.id.empty() && read.arguments == "{}" && !reply.text.empty()) {
    return;  // some servers fill in an empty call beside the text
  }
  if (read.name.empty()) {
    end_reply(ReplyEnding::kBrokenOff, "a tool call without a name", reply);
  }
  reply.tool_calls.push_back(std::move(read));
}

std::string reasoning_text(const JsonView& value) {
  if (value.is_string()) {
    return std::string(value.string());
  }
  if (const auto inner = find_member(value, {"text", "thinking", "content", "reasoning_content", "reasoning_text"})) {
    return reasoning_text(*inner);
  }
  std::string text;
  for (const JsonView& part : value.is_array() ? value.items() : std::vector<JsonView>()) {
    text += reasoning_text(part);
  }
  return text;
}

bool is_reply_message(const JsonView& value) {
  const std::string role = scalar_member(value, {"role"});
  const bool is_of_langchain = role.empty() && names_member(value, {"response_metadata"});
  if (is_of_langchain || is_spelling_of(role, {"assistant", "ai"})) {
    return names_member(value, {"content", "parts", "tool_calls", "function_call", "refusal"});
  }
  return is_spelling_of(role, {"model"}) && names_member(value, {"parts"});
}

void add_reply_message(const JsonView& message, ApiReply& reply);

void add_reply_part(const JsonView& part, ApiReply& reply) {
  const std::string type = lower_case(scalar_member(part, {"type"}));
  if (part.is_string()) {
    reply.text += part.string();
  } else if (is_reply_message(part)) {
    reply.text += reply.text.empty() ? "" : "\n\n";
    add_reply_message(part, reply);
  } else if (type.ends_with("thinking") || type == "reasoning" || scalar_member(part, {"thought"}) == "true" ||
             find_member(part, {"reasoning_content"})) {
    reply.reasoning += reasoning_text(part);
  } else if (type == "refusal") {
    end_reply(ReplyEnding::kRefused, scalar_member(part, {"refusal", "text"}), reply);
  } else if (is_spelling_of(type, {"tool_use", "tool_call", "function_call"})) {
    add_tool_call(part, reply);
  } else if (const auto call = find_member(part, {"function_call", "tool_use"})) {
    add_tool_call(*call, reply);
  } else if (const auto text = find_member(part, {"text"});
             text && text->is_string() && (type.empty() || type.ends_with("text"))) {
    reply.text += text->string();
  } else {
    end_reply(ReplyEnding::kBrokenOff, fmt::format("a part of the type {:?}, which is no text", type), reply);
  }
}

void add_reply_parts(const std::vector<JsonView>& parts, ApiReply& reply) {
  const auto phase_of = [](const JsonView& part) { return scalar_member(part, {"phase"}); };
  const bool has_final_answer = std::ranges::count(parts, "final_answer", phase_of) > 0;
  for (const JsonView& part : parts) {
    if (!has_final_answer || phase_of(part) != "commentary") {
      add_reply_part(part, reply);
    }
  }
}

void add_reply_message(const JsonView& message, ApiReply& reply) {
  if (const std::string refusal = scalar_member(message, {"refusal"}); !refusal.empty() && refusal != "false") {
    end_reply(ReplyEnding::kRefused, refusal, reply);
  }
  const std::size_t earlier_calls = reply.tool_calls.size();
  if (const auto content = find_member(message, {"content", "parts"}); content && content->is_array()) {
    add_reply_parts(content->items(), reply);
  } else if (content) {
    reply.text += content->is_string() ? std::string(content->string()) : content->to_json();
  }
  if (reply.reasoning.empty()) {
    reply.reasoning = scalar_member(message, {"reasoning_content", "thinking", "reasoning"});
  }
  for (const std::string_view name : {"tool_calls", "function_call"}) {
    JsonParser parser;
    const auto written = find_member(message, {name});
    const auto calls = written ? as_structure(*written, parser) : std::nullopt;
    if (!calls || reply.tool_calls.size() > earlier_calls) {
      continue;  // some clients repeat a call in a second form
    }
    for (const JsonView& call : calls->is_array() ? calls->items() : std::vector{*calls}) {
      add_tool_call(call, reply);
    }
  }
  apply_ending(message, reply);
}

bool is_reply_part(const JsonView& part) {
  const std::string type = scalar_member(part, {"type"});
  if (is_spelling_of(type, {"text", "output_text"})) {
    return names_member(part, {"text"});
  }
  return is_reply_message(part) || (is_spelling_of(type, {"tool_use", "function_call"}) && names_member(part, {"id", "call_id"}));
}

bool has_other_speaker(const std::vector<JsonView>& items) {
  return std::ranges::any_of(items, [](const JsonView& item) { return find_member(item, {"role"}) && !is_reply_message(item); });
}

// Inside a choice, a message needs no role.
ApiReply read_reply_choice(const JsonView& choice) {
  ApiReply reply{.ending = ReplyEnding::kNormal, .has_envelope = true};
  const auto message = find_member(choice, {"message", "content"});
  if (message && names_member(*message, {"content", "parts", "tool_calls", "refusal"})) {
    add_reply_message(*message, reply);
  } else if (names_member(choice, {"finish_reason"}) && !find_member(choice, {"delta"})) {
    reply.text = scalar_member(choice, {"text"});
  } else {
    return {};
  }
  apply_ending(choice, reply);
  if (reports_api_error(choice)) {
    reply.ending = ReplyEnding::kError;
    collect_error(find_member(choice, {"error"}).value_or(choice), kReplyLevels, reply.error);
  }
  return reply;
}

// A task's answer may also have a text and a reason why something ended, among its other fields.
bool is_about_generation(const JsonView& object) {
  const auto counts_tokens = [](std::string_view name) {
    return lower_case(std::string(name)).find("token") != std::string::npos;
  };
  return names_member(object, {"finish_reason", "model", "usage", "completion", "generation", "output_text"}) ||
         std::ranges::any_of(object.names(), counts_tokens);
}

// Reads an object that is no mere wrapper.
ApiReply read_reply_object(const JsonView& object) {
  ApiReply reply{.ending = ReplyEnding::kNormal};
  if (const std::vector<JsonView> choices = list_member(object, {"choices", "candidates"}); !choices.empty()) {
    return read_reply_choice(choices.front());
  }
  if (is_reply_message(object)) {
    add_reply_message(object, reply);
    return reply;
  }
  if (const auto message = find_member(object, {"message"}); message && is_reply_message(*message)) {
    add_reply_message(*message, reply);
    return reply;
  }
  const bool has_ending = ending_of_reason(finish_reason_of(object)) != ReplyEnding::kBrokenOff ||
                          (names_member(object, {"done"}) && names_member(object, {"model"}));
  const std::vector<JsonView> parts = list_member(object, {"output", "content"});
  if (scalar_member(object, {"object"}) == "response" ||
      (std::ranges::any_of(parts, has_ending ? is_reply_part : is_reply_message) && !has_other_speaker(parts))) {
    add_reply_parts(parts, reply);
    reply.has_envelope = true;
    return reply;
  }
  const auto text = find_member(object, {"response", "text", "content", "completion", "generation", "output_text"});
  if (!has_ending || !text || !text->is_string() || !is_about_generation(object)) {
    return {};
  }
  if (!find_member(object, {"content"})) {
    reply.text = text->string();
  }
  add_reply_message(object, reply);
  return reply;
}

ApiReply read_reply_within(const JsonView& value, int levels);

// A wrapper holds one reply. A message alone does not make it one, since any JSON may quote a message.
ApiReply read_wrapped_reply(const JsonView& wrapper, int levels) {
  std::vector<ApiReply> found;
  for (const auto& [name, member] : wrapper.fields()) {
    ApiReply inner = read_reply_within(member, levels - 1);
    if (inner.ending == ReplyEnding::kNotAReply) {
      continue;
    }
    apply_ending(wrapper, inner);
    if (inner.has_envelope || inner.ending == ReplyEnding::kError) {
      found.push_back(std::move(inner));
    }
  }
  return found.size() == 1 ? found.front() : ApiReply();
}

ApiReply read_reply_list(const std::vector<JsonView>& items, int levels) {
  if (std::ranges::any_of(items, is_reply_part) && !has_other_speaker(items)) {
    ApiReply reply{.ending = ReplyEnding::kNormal};
    add_reply_parts(items, reply);
    return reply;
  }
  return items.size() == 1 ? read_reply_within(items.front(), levels - 1) : ApiReply();
}

ApiReply read_reply_within(const JsonView& value, int levels) {
  JsonParser parser;
  const std::optional<JsonView> body = levels > 0 ? as_structure(value, parser) : std::nullopt;
  if (!body) {
    return {};
  }
  if (body->is_array()) {
    return read_reply_list(body->items(), levels);
  }
  if (reports_api_error(*body)) {
    ApiReply failed{.ending = ReplyEnding::kError};
    collect_error(*body, kReplyLevels, failed.error);
    return failed;
  }
  ApiReply reply = read_reply_object(*body);
  if (reply.ending == ReplyEnding::kNotAReply) {
    return read_wrapped_reply(*body, levels);
  }
  apply_ending(*body, reply);
  return reply;
}

}  // namespace

ApiReply read_api_reply(const JsonView& body) {
  return read_reply_within(body, kReplyLevels);
}

ApiReply read_api_reply(std::string_view body) {
  JsonParser parser;
  const std::optional<JsonView> parsed = parse_structure(body, parser);
  return parsed ? read_api_reply(*parsed) : ApiReply();
}

ApiError read_api_error(std::string_view body) {
  ApiError error;
  JsonParser parser;
  if (const std::optional<JsonView> parsed = parse_structure(body, parser)) {
    collect_error(*parsed, kReplyLevels, error);
  }
  if (error.message.empty()) {
    error.message = trimmed(body);
  }
  return error;
}

ReplyEnding stated_ending(const JsonView& object) {
  const std::string reason = finish_reason_of(object);
  return reason.empty() ? ReplyEnding::kNotAReply : ending_of_reason(reason);
}

bool reports_api_error(const JsonView& object) {
  if (const auto error = find_member(object, {"error", "errors"}); error && !is_blank_error(*error)) {
    return true;
  }
  return is_spelling_of(scalar_member(object, {"object", "type"}), {"error"}) || error_status_of(object) != 0;
}

}  // namespace rhea
