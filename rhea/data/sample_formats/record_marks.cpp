#include "rhea/data/sample_formats/record_marks.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/media_references.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

// The data's own "stop_reason" may have any words, so an unknown one counts only as a finish_reason.
bool states_early_end(const JsonView& object) {
  const ReplyEnding ending = stated_ending(object);
  return ending == ReplyEnding::kCutOff || ending == ReplyEnding::kRefused ||
         (ending == ReplyEnding::kBrokenOff && !scalar_member(object, {"finish_reason"}).empty());
}

bool tells_of_early_end(const JsonView& record, const std::string& name) {
  if (is_spelling_of(name, {"finish_reason", "stop_reason", "done_reason", "incomplete_details"})) {
    return states_early_end(record);
  }
  if (const std::vector<JsonView> choices = list_member(record, {name}); !choices.empty()) {
    return is_spelling_of(name, {"choices", "candidates"}) && states_early_end(choices.front());
  }
  JsonParser parser;
  const std::optional<JsonView> metadata = as_structure(record[name], parser);
  return metadata && states_early_end(*metadata) && read_api_reply(*metadata).ending == ReplyEnding::kNotAReply;
}

bool is_status_column(const std::string& name) {
  return is_spelling_of(name, {"status", "status_code", "http_status"});
}

// An order or a ticket may have such a status too, so it is a call's only beside an envelope.
bool has_unclear_status(const JsonView& record, const std::string& name) {
  return is_status_column(name) &&
         is_spelling_of(field_text(record, name), {"failed", "failure", "incomplete", "cancelled", "canceled", "expired"});
}

bool tells_of_failure(const JsonView& record, const std::string& name) {
  const std::string value = field_text(record, name);
  if (is_status_column(name)) {
    return has_unclear_status(record, name) || is_spelling_of(value, {"error", "errored", "timeout"}) ||
           (parse_number<double>(value).value_or(0) >= 400 && reports_api_error(record));
  }
  if (is_spelling_of(name, {"error"})) {
    return !value.empty() && reports_api_error(record);
  }
  return is_spelling_of(name, {"success", "ok"}) && (is_spelling_of(value, {"false"}) || value == "0");
}

std::string defect_by_mark(const std::string& name, std::string_view says) {
  return fmt::format("{:?} {}. If that column means something else, rename it", name, says);
}

// An application may append the whole reply to its messages.
bool is_unfinished_message(const jinja::Value& message) {
  if (first_field(message, {"finish_reason", "stop_reason", "status", "response_metadata"}).is_none()) {
    return false;
  }
  const std::string json = jinja::to_json(message, {});
  const ReplyEnding ending = read_api_reply(json).ending;
  return ending == ReplyEnding::kCutOff || ending == ReplyEnding::kRefused || string_field(message, "status") == "incomplete";
}

std::string defect_of_response(const jinja::Value& message) {
  if (!is_assistant(message) || is_masked(message)) {
    return {};
  }
  if (is_unfinished_message(message)) {
    return "a response says that it was cut off or refused";
  }
  const std::string text = content_text(message);
  if (without_missing_value(text) != text) {
    return response_defect(text);
  }
  return read_api_reply(text).has_envelope ? "the response is an API's whole reply, not the text of a message" : "";
}

// A log may keep the whole reply beside its text, or beside messages that end with that text or with a prefill.
std::string defect_by_reply(const JsonView& field, std::string_view response, const ChatOrigin& origin) {
  const ApiReply reply = field.is_array() || response.empty() ? ApiReply() : read_api_reply(field);
  if (!reply.has_envelope && reply.ending != ReplyEnding::kError) {
    return {};
  }
  const std::string_view text = trimmed(reply.text);
  const bool is_same = !text.empty() && (text.ends_with(response) || response.ends_with(text));
  const bool is_own = is_spelling_of(field.key(), {"response", "completion"}) && !origin.has_named_columns;
  if (reply.ending != ReplyEnding::kNormal) {
    return is_same || is_own ? fmt::format("{:?} says that the call has failed, or that the response was cut off", field.key())
                             : "";
  }
  if (is_same || text.empty()) {
    return {};
  }
  if (!is_own && origin.has_request && !origin.has_named_columns) {
    fail_usage(
        "{0}: the response is not the logged reply in {1:?}. To train on that reply, add dataset.column_map=response={1}. To "
        "keep the response, name its column there instead",
        field.file(), field.key());
  }
  return is_own ? fmt::format("the messages end with a prefill, not with the reply in {:?}", field.key()) : "";
}

// The text before a call is only half of its turn.
bool lacks_its_calls(const JsonView& record, std::span<const std::string> unused, const jinja::Value& response) {
  return std::ranges::count(unused, "tool_calls", canonical_field_name) > 0 && !get_field(response, "tool_calls").truth() &&
         is_spelling_of(scalar_member(record, {"finish_reason", "stop_reason"}), {"tool_calls", "tool_use"});
}

bool has_attached_media(const jinja::Value& message) {
  return std::ranges::any_of(message.dictionary()->items, [](const auto& item) {
    const auto& [key, value] = item;
    return key != "role" && key != "content" && value.truth() && !jinja::to_number(value) && names_media(key);
  });
}

// A tool may also list pictures that it has found. A content part hands one to the model.
bool is_media_part(const JsonView& part) {
  const std::string type = scalar_member(part, {"type"});
  const auto source = find_member(part, {"source"});
  const std::string source_type = source ? scalar_member(*source, {"type"}) : "";
  return is_spelling_of(type, {"image_url", "input_image", "input_audio"}) || source_type == "base64" ||
         (names_media(type) && (!source_type.empty() || is_encoded_media(scalar_member(part, {"data"}))));
}

bool has_media_part(std::string_view text) {
  JsonParser parser;
  const std::optional<JsonView> list = text.starts_with('[') ? parse_structure(text, parser) : std::nullopt;
  return list && std::ranges::any_of(list->items(), is_media_part);
}

// Inside a sentence, <video> and <img> are more often HTML.
bool has_place_for_medium(std::string_view text) {
  const Placeholder found = find_placeholder(text);
  return found == Placeholder::kApart || (found == Placeholder::kInSentence && (text.find("<image") != std::string_view::npos ||
                                                                                text.find("<|") != std::string_view::npos));
}

}  // namespace

bool is_unclear_mark(const JsonView& record, const std::string& name) {
  const bool is_error_text =
      is_spelling_of(name, {"error"}) && record[name].is_string() && !begins_as_structure(record[name].string());
  if (!is_error_text) {
    return has_unclear_status(record, name);
  }
  const auto confirms_it = [&](std::string_view other) {
    return other != name && tells_of_failure(record, std::string(other)) && !has_unclear_status(record, std::string(other));
  };
  return tells_of_failure(record, name) && std::ranges::none_of(record.names(), confirms_it);
}

void fail_unclear_mark(std::string_view place, const std::string& name, const ColumnMap& columns, std::string_view says) {
  fail_usage("{}: {:?} {}, or is only data. To skip such rows, add {}. To train on them too, add {}", place, name, says,
             columns.setting_with({{"mark", name}}), columns.setting_with({{"mark", ""}}));
}

std::string ending_defect(const JsonView& record, std::span<const std::string> unused) {
  const auto found = std::ranges::find_if(unused, std::bind_front(tells_of_early_end, record));
  return found == unused.end() ? "" : fmt::format("{:?} says that the response was cut off or refused", *found);
}

std::string failure_defect(const JsonView& record, std::span<const std::string> unused) {
  const auto found = std::ranges::find_if(unused, std::bind_front(tells_of_failure, record));
  if (found == unused.end()) {
    return ending_defect(record, unused);
  }
  if (is_unclear_mark(record, *found)) {  // pairs have no mark in a column map
    fail_usage("{}: {:?} {}, or is only data. Remove such rows, or rename it", record.file(), *found, kSaysFailed);
  }
  return defect_by_mark(*found, kSaysFailed);
}

std::string marked_defect(const JsonView& record, std::span<const std::string> unused, const ColumnMap& columns,
                          const ChatOrigin& origin) {
  const std::string_view named = columns.column_of("mark");
  for (const std::string& name : unused) {
    const bool is_bad = !named.empty() && is_one_of_fields(name, kPreferenceLabelNames) &&
                        (preference_label(record) == false || (name == named && field_text(record, name) == "0"));
    if (named.empty() || (!is_bad && !tells_of_failure(record, name))) {
      continue;
    }
    const bool is_unclear = is_unclear_mark(record, name) || (!is_status_column(name) && origin.has_named_columns);
    const std::string_view says = is_bad ? "is false, which marks the response as bad" : kSaysFailed;
    if (is_unclear && named == "mark" && !origin.has_request && !origin.has_reply) {
      fail_unclear_mark(record.file(), name, columns, says);
    }
    return defect_by_mark(name, says);
  }
  return ending_defect(record, unused);
}

std::string chat_defect(const JsonView& record, std::span<const std::string> unused, std::span<const jinja::Value> messages,
                        const ChatOrigin& origin) {
  std::string defect;
  if (std::ranges::count_if(messages, is_assistant) == 1 && !scalar_member(record, {"previous_response_id"}).empty()) {
    return "the logged request lacks its earlier turns (previous_response_id)";
  }
  if (origin.has_reply || messages.empty()) {
    return defect;
  }
  for (const jinja::Value& message : messages) {
    defect = defect.empty() ? defect_of_response(message) : defect;
  }
  const std::string response = is_assistant(messages.back()) ? content_text(messages.back()) : "";
  for (const std::string& name : unused) {
    defect = defect.empty() ? defect_by_reply(record[name], trimmed(response), origin) : defect;
  }
  const bool is_half = defect.empty() && !origin.has_named_columns && lacks_its_calls(record, unused, messages.back());
  return is_half ? R"(the response lacks its tool calls, which are in "tool_calls")" : defect;
}

bool is_empty_response(const jinja::Value& message) {
  return is_assistant(message) && !is_masked(message) && !get_field(message, "tool_calls").truth() &&
         trimmed(content_text(without_reasoning(message))).empty();
}

std::string media_defect(const JsonView& record, std::span<const std::string> unused, std::span<const jinja::Value> messages) {
  const auto is_medium = [&record](const std::string& name) { return names_media(name) || holds_media(record[name]); };
  const auto needs_medium = [&](const jinja::Value& message) {
    const std::string text = is_assistant(message) ? "" : content_text(message);
    return is_encoded_media(text) || has_media_part(text) || (!is_assistant(message) && has_attached_media(message)) ||
           (has_place_for_medium(text) && std::ranges::any_of(unused, is_medium));
  };
  return std::ranges::none_of(messages, needs_medium)
             ? ""
             : "the prompt has a picture or other media, which the model would not see. To use its text alone, add "
               "dataset.read_pictures=false";
}

}  // namespace rhea
