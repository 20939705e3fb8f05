#include "rhea/data/sample_formats/checks/content_check.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/checks/media_references.h"
#include "rhea/data/sample_formats/checks/raw_bodies.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_example.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

std::string unseen_media(std::string_view where) {
  return fmt::format("{} refers to a picture or other media, which the model would not see", where);
}

bool has_attached_media(const jinja::Value& message) {
  return std::ranges::any_of(message.dictionary()->items, [](const auto& item) {
    const auto& [key, value] = item;
    return key != "role" && key != "content" && value.truth() && !jinja::to_number(value) && names_media(key);
  });
}

// A cell may hold a list of files, or of content parts.
bool lists_media(std::string_view text) {
  if (!text.starts_with('[')) {
    return false;
  }
  JsonParser parser;
  const std::optional<JsonView> list = parse_structure(text, parser);
  const std::vector<JsonView> items = list ? list->items() : std::vector<JsonView>();
  const auto is_file = [](const JsonView& item) { return item.is_string() && is_media_reference(item.string()); };
  const auto is_part = [](const JsonView& item) { return names_media(scalar_member(item, {"type"})) && holds_media(item); };
  return !items.empty() && (std::ranges::all_of(items, is_file) || std::ranges::any_of(items, is_part));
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

// The data's own "stop_reason" may have any words, so an unknown one counts only as a finish_reason.
bool states_early_end(const JsonView& object) {
  const ReplyEnding ending = stated_ending(object);
  return ending == ReplyEnding::kCutOff || ending == ReplyEnding::kRefused ||
         (ending == ReplyEnding::kBrokenOff && !scalar_member(object, {"finish_reason"}).empty());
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

class ContentChecker {
 public:
  explicit ContentChecker(const ContentOrigin& origin) : origin_(origin) {}

  // Later in a chat, a file's name is an answer to a question.
  void check_prompt(const jinja::Value& message) {
    const std::string text = content_text(message);
    ++prompts_;
    placeholder_ = std::max(placeholder_, find_placeholder(text));
    const bool is_file = !has_response_ && !origin_.has_request && (is_media_reference(text) || lists_media(text));
    if (is_file || is_encoded_media(text) || placeholder_ == Placeholder::kApart || has_attached_media(message)) {
      media_.prompt = unseen_media("the prompt");
    }
    if (!origin_.has_request) {
      note("prompt", body_in_prompt(text), origin_.has_reply, findings_.prompt);
    }
    if (text.find("](data:image/") != std::string::npos) {
      media_.warnings.insert(unseen_media("the prompt") + ". Leave out the records whose response depends on it");
    }
    if (origin_.has_reply && !origin_.has_request && begins_as_structure(text) && text.ends_with('}')) {
      findings_.warnings.emplace("the prompt of a logged reply is JSON, but no request that Rhea knows, so it is read as text");
    }
    context_ += text;
  }

  void check_context(const jinja::Value& message) {
    const std::string text = content_text(message);
    if (has_media_part(text)) {
      media_.prompt = unseen_media("a tool's result");
    }
    context_ += text;
  }

  void check_response(const jinja::Value& message) {
    has_response_ = true;
    if (origin_.has_reply || is_masked(message)) {
      return;
    }
    const std::string text = content_text(message);
    last_response_ = trimmed(text);
    has_calls_ = get_field(message, "tool_calls").truth();
    if (is_encoded_media(text)) {
      media_.response = unseen_media("the response");
    } else if (is_unfinished_message(message)) {
      findings_.response = "a response says that it was cut off or refused";
    }
    note("response", body_in_response(text, context_), origin_.has_request, findings_.response);
  }

  void check_outcome_field(const JsonView& record, const std::string& name) {
    if (is_spelling_of(name, {"finish_reason", "stop_reason", "done_reason"}) && stated_ending(record) == ReplyEnding::kCutOff) {
      findings_.response = fmt::format("{:?} says that the response was cut off", name);
    } else if (is_spelling_of(name, {"finish_reason"}) &&
               is_spelling_of(field_text(record, name), {"content_filter", "safety", "error"})) {
      findings_.response = fmt::format("{:?} says that the response was broken off", name);
    } else if (is_spelling_of(name, {"finish_reason", "stop_reason", "done_reason", "incomplete_details"})) {
      check_ending(record, name);
    } else if (is_spelling_of(name, {"choices", "candidates"})) {  // the members of a reply, copied into the record
      if (const std::vector<JsonView> choices = list_member(record, {"choices", "candidates"}); !choices.empty()) {
        check_ending(choices.front(), name);
      }
    } else if (name == "previous_response_id" && prompts_ == 1 && !field_text(record, name).empty()) {
      findings_.response = "the logged request lacks its earlier turns (previous_response_id)";
    }
    const bool has_failed_status = is_spelling_of(name, {"status", "status_code", "http_status"}) &&
                                   parse_number<double>(field_text(record, name)).value_or(0) >= 400;
    const bool has_error = is_spelling_of(name, {"error"}) && !field_text(record, name).empty();
    const bool has_failed_word =
        (is_spelling_of(name, {"status"}) &&
         is_spelling_of(field_text(record, name), {"error", "failed", "failure", "timeout", "incomplete"})) ||
        (is_spelling_of(name, {"success", "ok"}) && is_spelling_of(field_text(record, name), {"false"}));
    if (has_failed_word || ((has_failed_status || has_error) && reports_api_error(record))) {
      findings_.warnings.insert(
          fmt::format("{:?} may say that a call has failed, but the record is used. Remove failed calls", name));
    }
  }

  // A log may keep the whole reply beside its text, or beside messages that end with that text or with a prefill.
  void check_reply_field(const JsonView& value, const std::string& name) {
    if ((last_response_.empty() && !origin_.has_reply) || value.is_array()) {
      return;
    }
    const ApiReply reply = read_api_reply(value);
    if (reply.ending == ReplyEnding::kNotAReply) {
      JsonParser parser;
      check_ending(as_structure(value, parser).value_or(value), name);  // such as LangChain's response_metadata
    }
    const bool has_failed = reply.ending == ReplyEnding::kError;
    if (last_response_.empty() || (!reply.has_envelope && !has_failed)) {
      return;
    }
    const std::string_view text = trimmed(reply.text);
    const bool is_same = !text.empty() && (text.ends_with(last_response_) || last_response_.ends_with(text));
    const bool is_own_reply = is_spelling_of(name, {"response", "completion"}) && !origin_.has_named_columns;
    if (reply.ending != ReplyEnding::kNormal && (is_same || is_own_reply)) {
      findings_.response = fmt::format("{:?} says that the call has failed, or that the response was cut off", name);
    } else if (is_own_reply && !is_same && !text.empty()) {
      findings_.response = fmt::format("the messages end with a prefill, not with the reply in {:?}", name);
    } else if (origin_.has_request && !origin_.has_named_columns && !is_same && !text.empty()) {
      findings_.warnings.insert(fmt::format(
          "the response is not the logged reply in {0:?}. To train on that reply, add dataset.column_map=response={0}", name));
    }
  }

  // The text before a call is only half of its turn.
  void check_calls_field(const JsonView& record, const std::string& name) {
    if (is_spelling_of(name, {"tool_calls"}) && !last_response_.empty() && !has_calls_ && !origin_.has_named_columns &&
        is_spelling_of(scalar_member(record, {"finish_reason", "stop_reason"}), {"tool_calls", "tool_use"})) {
      findings_.response = fmt::format("the response lacks its tool calls, which are in {:?}", name);
    }
  }

  // A draft that was cut off is skipped only while its note has the name and the place that `rhea predict` gave it.
  void check_note_field(const JsonView& record, const std::string& name) {
    if (canonical_field_name(name) != "prediction_note") {
      return;
    }
    if (name != "prediction_note") {
      findings_.warnings.insert(
          fmt::format("rename {:?} to \"prediction_note\", or drafts that were cut off are used too", name));
    } else if (is_cut_off_prediction(record) && !last_response_.empty() && !is_predicted_text(record, last_response_)) {
      findings_.warnings.emplace(
          "prediction_note says that a draft was cut off, but not which column has it. If that is the response, delete the row");
    }
  }

  void check_media_field(const JsonView& value, const std::string& name) {
    const bool has_placeholder = placeholder_ != Placeholder::kNone;
    if (!holds_media(value) && !(has_placeholder && names_media(name) && !value.is_null() && value.to_json() != "false")) {
      return;
    }
    const std::string finding = unseen_media(fmt::format("the field {:?}", name));
    if (has_placeholder || (names_media(name) && !origin_.has_named_columns && !origin_.has_request)) {
      media_.prompt = finding;
    } else {
      media_.warnings.insert(finding + ". Leave out the records whose response depends on it");
    }
  }

  ContentFindings take_findings(const ReadOptions& rules) {
    ContentFindings found = rules.checks_bodies ? std::move(findings_) : ContentFindings();
    if (!rules.checks_media) {
      return found;
    }
    found.warnings.merge(media_.warnings);
    if (media_.prompt.empty() && media_.response.empty()) {
      return found;
    }
    return {.prompt = media_.prompt.empty() ? found.prompt : media_.prompt,
            .response = media_.response,
            .warnings = found.warnings,
            .rule = ReaderRule::kMediaCheck};
  }

 private:
  // If the user has named the columns, the ending may be that of another response.
  void check_ending(const JsonView& object, const std::string& name) {
    if (!states_early_end(object)) {
      return;
    }
    if (origin_.has_named_columns) {
      findings_.warnings.insert(fmt::format("{:?} may say that the response was cut off or refused, but it is used", name));
    } else {
      findings_.response = fmt::format("{:?} says that the response was cut off or refused", name);
    }
  }

  // The other half of a logged call removes a doubt.
  void note(std::string_view part, const RawBody& body, bool is_logged, std::string& finding) {
    if (body.what.empty()) {
      return;
    }
    if (body.is_certain || is_logged) {
      finding = fmt::format("the {} is {}, not the text of a message", part, body.what);
    } else {
      findings_.warnings.insert(fmt::format("the {} looks like {}, but is read as text", part, body.what));
    }
  }

  ContentOrigin origin_;
  ContentFindings findings_;  // of bodies and errors
  ContentFindings media_;
  std::string context_;
  std::string last_response_;  // empty if it was taken out of an envelope
  Placeholder placeholder_ = Placeholder::kNone;
  bool has_response_ = false;
  bool has_calls_ = false;  // in the last response
  int prompts_ = 0;
};

}  // namespace

std::string with_way_to_keep(std::string_view finding, ReaderRule rule) {
  return fmt::format("{}. To use the text as it is, add {}", finding, setting_to_disable(rule));
}

std::string ContentFindings::defect() const {
  const std::string& finding = prompt.empty() ? response : prompt;
  return finding.empty() ? "" : with_way_to_keep(finding, rule);
}

ContentFindings check_content(const JsonView& record, std::span<const jinja::Value> messages,
                              std::span<const std::string> unused_fields, const ContentOrigin& origin, const ReadOptions& rules) {
  if (!rules.checks_bodies && !rules.checks_media) {
    return {};
  }
  ContentChecker checker(origin);
  for (const jinja::Value& message : messages) {
    if (is_assistant(message)) {
      checker.check_response(message);
    } else if (string_field(message, "role") == "user") {
      checker.check_prompt(message);
    } else {
      checker.check_context(message);
    }
  }
  const bool is_predicted = !messages.empty() && is_predicted_text(record, content_text(messages.back()));
  for (const std::string& name : unused_fields) {
    if (!is_predicted) {
      checker.check_outcome_field(record, name);
      checker.check_reply_field(record[name], name);
      checker.check_calls_field(record, name);
    }
    checker.check_media_field(record[name], name);
    checker.check_note_field(record, name);
  }
  return checker.take_findings(rules);
}

ContentFindings check_cells(const JsonView& record, std::span<const std::string> inputs, std::span<const std::string> outputs,
                            const ReadOptions& rules, bool has_named_columns) {
  std::vector<jinja::Value> messages;
  std::vector<std::string> file_columns;  // beside other inputs, a file's name may be all that the model needs of it
  std::vector<std::string> texts(inputs.size());
  std::ranges::transform(inputs, texts.begin(), [&record](const std::string& column) { return field_text(record, column); });
  texts = without_placeholders(texts);
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    const std::string& text = texts[i];
    if (inputs.size() > 1 && is_media_reference(text) && !is_encoded_media(text)) {
      file_columns.push_back(inputs[i]);
    } else {
      messages.push_back(make_message("user", text));
    }
  }
  for (const std::string& column : outputs) {
    messages.push_back(make_message("assistant", field_text(record, column)));
  }
  std::vector<std::string> used(inputs.begin(), inputs.end());
  used.insert(used.end(), outputs.begin(), outputs.end());
  ContentFindings findings =
      check_content(record, messages, other_columns(record, used), {.has_named_columns = has_named_columns}, rules);
  for (const std::string& column : rules.checks_bodies ? outputs : outputs.first(0)) {
    if (std::string defect = enclosing_reply_defect(record, column); !defect.empty()) {
      findings.response = std::move(defect);
    }
  }
  if (!rules.checks_media) {
    return findings;
  }
  for (const std::string& column : file_columns) {
    findings.warnings.insert(unseen_media(fmt::format("the column {:?}", column)) + ". It sees only the file's name");
  }
  for (const std::string& column : inputs) {
    if (const auto cell = find_field(record, column); cell && names_media(column) && holds_media(*cell)) {
      findings.prompt = unseen_media(fmt::format("the column {:?}", column));
      findings.rule = ReaderRule::kMediaCheck;
    }
  }
  return findings;
}

ContentFindings check_template_cells(const JsonView& record, std::vector<std::string> inputs, std::vector<std::string> outputs,
                                     const ReadOptions& rules, bool has_named_columns) {
  const auto lacks_text = [&record](const std::string& column) {
    const auto cell = find_field(record, column);
    return !cell || !cell->is_string();
  };
  std::erase_if(inputs, lacks_text);
  std::erase_if(outputs, lacks_text);
  return check_cells(record, inputs, outputs, rules, has_named_columns);
}

}  // namespace rhea
