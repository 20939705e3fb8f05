#include "rhea/data/sample_formats/logs/logged_request.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/chat/normalize/response_items.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/sample_formats/gemini_record.h"
#include "rhea/data/sample_formats/logs/logged_messages.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

bool is_user_turn(const JsonView& message) {
  const std::string role = scalar_member(message, {"role"});
  return role.empty() ? is_gemini_message(message)
                      : canonical_role(role) == "user" && names_member(message, {"content", "parts"});
}

std::optional<JsonView> input_of_request(const JsonView& body) {
  return find_member(body, {"messages", "contents", "input", "prompt"});
}

std::optional<JsonView> system_of_request(const JsonView& body) {
  const MemberNames names = {"system", "instructions", "system_instruction", "system_prompt"};
  const auto own = find_member(body, names);
  return own ? own : find_member(find_member(body, {"config"}).value_or(body), names);
}

bool holds_dialogue(const JsonView& body) {
  const std::optional<JsonView> input = input_of_request(body);
  return input && input->is_array() && std::ranges::any_of(input->items(), is_user_turn);
}

bool names_model(const JsonView& body) {
  return names_member(body, {"model", "model_id"});
}

bool has_request_shape(const JsonView& body) {
  return input_of_request(body) && (names_model(body) || has_generation_setting(body) || holds_dialogue(body));
}

bool has_only_members(const JsonView& object, MemberNames known) {
  return std::ranges::all_of(object.names(),
                             [&](std::string_view name) { return !object.has(name) || is_spelling_of(name, known); });
}

bool is_bare_user_message(const JsonView& object) {
  const bool has_no_data =
      scalar_member(object, {"type"}) == "message" || has_only_members(object, {"role", "content", "name", "annotations"});
  return scalar_member(object, {"role"}) == "user" && object.has("content") && has_no_data;
}

// A prompt may also be JSON with a key "messages" or "input", such as a chat to judge beside its rubric.
bool can_only_be_request(const JsonView& body) {
  if (has_generation_setting(body) || is_bare_user_message(body) || (names_model(body) && body.has("previous_response_id"))) {
    return true;
  }
  const bool has_only_api_members =
      has_only_members(body, {"model", "messages", "input", "instructions", "system", "tools", "functions", "parallel_tool_calls",
                              "temperature", "stream", "store", "metadata", "text", "reasoning", "include", "user"});
  if (holds_dialogue(body)) {
    return names_model(body) || body.names().size() == 1 || has_only_api_members;
  }
  return names_model(body) && has_only_api_members && body.has("input") && body["input"].is_string();
}

bool is_named_as_request(const JsonView& value) {
  const std::string name = lower_case(value.key());
  return name.ends_with("request") || name.ends_with("body");
}

bool holds_prose(const JsonView& value) {
  if (value.is_array()) {
    return std::ranges::any_of(value.items(), holds_prose);
  }
  if (value.is_object()) {
    return std::ranges::any_of(value.fields(), [](const auto& field) { return holds_prose(field.second); });
  }
  return value.is_string() && value.string().find(' ') != std::string_view::npos && !begins_as_structure(value.string());
}

// Of the groups of settings, only "config" is read.
bool groups_system_prompt(std::string_view name, const JsonView& value) {
  const std::optional<JsonView> system = system_of_request(value);
  return system && holds_prose(*system) && !input_of_request(value) && !is_spelling_of(name, {"config", "metadata"});
}

// Such as retrieved documents, or earlier turns.
bool lists_prose(std::string_view name, const JsonView& value) {
  if (groups_system_prompt(name, value)) {
    return true;
  }
  if (is_spelling_of(name, {"extra_body"}) && value.is_object()) {
    return std::ranges::any_of(value.fields(), [](const auto& field) { return lists_prose(field.first, field.second); });
  }
  return value.is_array() && !is_spelling_of(name, {"tools", "functions", "stop", "stop_sequences"}) && holds_prose(value);
}

bool is_read_member(const JsonView& body, const JsonView& value) {
  return value.key() == input_of_request(body).value_or(body).key() ||
         value.key() == system_of_request(body).value_or(body).key();
}

// Providers show these members to the model. Any other text is a logger's note, such as a date.
bool holds_context(std::string_view name, const JsonView& value) {
  if (is_spelling_of(name, {"documents", "context", "preamble", "suffix"})) {
    return holds_prose(value);
  }
  const bool may_be_tags = value.is_array() && std::ranges::all_of(value.items(), &JsonView::is_string);
  return !may_be_tags && lists_prose(name, value);
}

// The reply may depend on documents, earlier turns or a system prompt that the example would lack.
std::string unread_context_defect(const JsonView& body) {
  for (const auto& [name, value] : body.fields()) {
    if (holds_context(name, value) && !is_read_member(body, value)) {
      return fmt::format("the logged request has text in {:?}, which Rhea does not read. Move it into the messages, or remove it",
                         name);
    }
  }
  return {};
}

// A list of attachments may have any name.
bool attaches_media(std::string_view name, const JsonView& value) {
  if (names_media(name)) {
    return holds_media(value) || (value.is_array() && !value.items().empty());  // a logger may have replaced the bytes
  }
  return value.is_array() && !is_spelling_of(name, {"messages", "contents", "input", "prompt", "system", "tools", "functions"}) &&
         holds_media(value);
}

// Bedrock has a function in "toolSpec", and its parameters in "inputSchema". Rhea does not convert those.
jinja::Value tools_of_request(const JsonView& body) {
  if (const auto config = find_member(body, {"tool_config"}); config && find_member(*config, {"tools"})) {
    config->refuse("these tools have an unknown form");
  }
  auto tools = find_member(body, {"tools", "functions"});
  if (const auto config = find_member(body, {"config"}); config && !tools) {
    tools = find_member(*config, {"tools"});
  }
  return tools ? with_gemini_functions(read_tools_cell(*tools)) : jinja::Value();
}

// Unlike in a dataset, a list in a message that was sent always holds content parts, and never data.
std::vector<jinja::Value> read_sent_messages(const JsonView& list) {
  if (!list.is_array() || is_gemini_chat(list) || has_response_items(list)) {
    return read_conversation(list);
  }
  return join_split_turns(without_commentary(read_messages(list)));
}

// A logger writes a picture or an uploaded file among the parts as its name, or as Python prints it.
bool is_plain_text_part(const JsonView& part) {
  if (!part.is_string()) {
    return false;
  }
  const std::string_view text = trimmed(part.string());
  const bool is_printed = (text.starts_with('<') && text.find(" at 0x") != std::string_view::npos) || text.starts_with("b'") ||
                          text.find("mime_type") != std::string_view::npos;
  return !is_printed && !is_media_reference(text);
}

// Google's clients take a list of texts as the parts of one message. Returns an empty text for any other contents.
std::string text_of_listed_parts(const JsonView& body) {
  const std::vector<JsonView> parts = list_member(body, {"contents"});
  std::string text;
  if (std::ranges::all_of(parts, is_plain_text_part)) {
    for (const JsonView& part : parts) {
      text += part.string();
    }
  }
  return text;
}

ChatRecord read_request_body(const JsonView& body) {
  const std::optional<JsonView> input = input_of_request(body);
  if (!input) {
    return {.messages = is_gemini_message(body) ? read_gemini_message(body) : std::vector{read_message(body)}};
  }
  if (std::string defect = unread_context_defect(body); !defect.empty()) {
    return {.defect = std::move(defect)};
  }
  ChatRecord request{.tools = tools_of_request(body), .variables = template_variables_of(body)};
  if (const std::string text = text_of_listed_parts(body); !text.empty() && !names_member(body, {"messages"})) {
    request.messages = {make_message("user", text)};
  } else if (!input->is_string() || names_member(body, {"messages"})) {
    request.messages = read_sent_messages(*input);
  } else if (std::string defect = cell_defect("prompt", input->string()); !defect.empty()) {
    return {.defect = std::move(defect)};
  } else {
    request.messages = {make_message("user", input->string())};
  }
  if (is_assistant(request.messages.back())) {
    return {.defect = "the logged request ends with a prefilled response"};
  }
  if (const auto system = system_of_request(body); system && !system_text(*system).empty()) {
    request.messages.insert(request.messages.begin(), make_message("system", system_text(*system)));
  }
  return request;
}

}  // namespace

LoggedRequest::LoggedRequest(const JsonView& field) {
  search(field, /*level=*/0);
}

void LoggedRequest::search(const JsonView& value, int level) {
  constexpr int kDeepest = 3;
  const bool may_be_text = value.is_string() && begins_as_structure(value.string());
  const std::optional<JsonView> object = may_be_text ? as_structure(value, parsers_.emplace_back()) : value;
  if (level > kDeepest || !object || !object->is_object()) {
    return;
  }
  const bool is_message = level == 0 && names_member(*object, {"role"}) && is_user_turn(*object);
  if (is_message || has_request_shape(*object)) {
    body_ = object;
    is_certain_ = is_named_as_request(value) || (level == 0 && can_only_be_request(*object));
    return;
  }
  for (const bool has_dialogue : {true, false}) {  // metadata may name a model and a prompt too
    for (const auto& [name, member] : object->fields()) {
      if (!body_ && holds_dialogue(member) == has_dialogue) {
        search(member, level + 1);
      }
    }
  }
  is_certain_ = is_certain_ || (body_ && is_named_as_request(value));
}

ChatRecord LoggedRequest::read() const {
  if (!body_) {
    return {.defect = "the logged request is empty, cut short, or has a layout that Rhea does not read"};
  }
  if (std::string defect = stored_context_defect(*body_); !defect.empty()) {
    return {.defect = std::move(defect)};
  }
  for (const std::string_view name : body_->names()) {
    if (attaches_media(name, (*body_)[name])) {
      return {.defect = kUnreadableCall};
    }
  }
  try {
    return read_request_body(*body_);
  } catch (const Error&) {
    return {.defect = kUnreadableCall};
  }
}

bool is_logged_request(const JsonView& field, const std::optional<JsonView>& response) {
  const LoggedRequest request(field);
  return request.is_certain() || (request.is_possible() && response && holds_api_output(*response));
}

bool has_generation_setting(const JsonView& object) {
  const auto limits_tokens = [](std::string_view name) {
    const std::string lower = lower_case(std::string(name));
    return lower.starts_with("max") && lower.find("token") != std::string::npos;
  };
  return names_member(object, {"top_p", "response_format", "tool_choice", "generation_config", "inference_config"}) ||
         (object.is_object() && std::ranges::any_of(object.names(), limits_tokens));
}

std::string stored_context_defect(const JsonView& request) {
  for (const std::string_view name : {"previous_response_id", "conversation", "cached_content"}) {
    const auto stored = find_member(request, {name});
    if (stored && (stored->is_object() || (stored->is_string() && !stored->string().empty()))) {
      return fmt::format("the logged request lacks its earlier turns ({})", name);
    }
  }
  for (const std::string_view name : {"config", "extra_body"}) {  // a client's further members of the request
    const auto group = find_member(request, {name});
    if (std::string defect = group ? stored_context_defect(*group) : ""; !defect.empty()) {
      return defect;
    }
  }
  if (!list_member(request, {"context"}).empty()) {
    return "the logged request lacks its earlier turns (context)";
  }
  const auto prompt = find_member(request, {"prompt"});
  return prompt && find_member(*prompt, {"id"}) ? "the logged request lacks its stored prompt" : "";
}

}  // namespace rhea
