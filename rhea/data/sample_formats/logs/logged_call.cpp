#include "rhea/data/sample_formats/logs/logged_call.h"

#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/logs/batch_files.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/logs/logged_request.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>

namespace rhea {
namespace {

// Empty if the record has no field with a prompt's name.
std::string_view usual_prompt_field(const JsonView& record, const ChatSchema& schema) {
  for (const std::string_view name : kPromptNames) {
    if (const auto field = match_field(record, name); field && !schema.uses(*field)) {
      return *field;
    }
  }
  return {};
}

// Returns the first field whose name has this word, and does not end in another such as "id".
std::string_view field_of_body(const JsonView& record, MemberNames words) {
  for (const std::string_view name : record.names()) {
    const std::vector<std::string> own = singular_words(name);
    if (!own.empty() && (is_spelling_of(own.back(), words) ||
                         (is_spelling_of(own.front(), words) && is_spelling_of(own.back(), {"body", "json", "payload"})))) {
      return name;
    }
  }
  return {};
}

// A request that is missing or cut short has no shape.
std::string_view damaged_request_field(const JsonView& record, const std::optional<JsonView>& response, bool has_other_prompt) {
  const std::string_view name = field_of_body(record, {"request", "req"});
  const std::string text = field_text(record, name);
  const bool has_reply = response && holds_api_output(*response);
  if (text.empty()) {
    return has_reply || !has_other_prompt ? name : "";
  }
  if (has_reply) {
    return begins_as_structure(text) ? name : "";
  }
  return is_broken_structure(text) ? name : "";
}

// Beside what was sent and its reply, a field such as "prompt" or "query" is a template's name, or only a part of the request.
std::string_view sent_request_field(const JsonView& record, std::string_view response) {
  for (const std::string_view name : record.names()) {
    JsonParser parser;
    const std::optional<JsonView> body = name == response ? std::nullopt : as_structure(record[name], parser);
    if (body && !list_member(*body, {"messages", "contents", "input"}).empty() &&
        (names_member(*body, {"model"}) || has_generation_setting(*body)) && LoggedRequest(*body).is_certain()) {
      const std::optional<JsonView> reply = find_field(record, response);
      return reply && holds_api_output(*reply) ? name : "";
    }
  }
  return {};
}

std::string_view request_field(const JsonView& record, const ChatSchema& schema) {
  const std::optional<JsonView> response = find_field(record, schema.response);
  const auto is_request = [&](std::string_view path) {
    const auto field = find_field(record, path);
    return field && path != schema.response && is_logged_request(*field, response);
  };
  if (!schema.prompt.empty()) {
    return is_request(schema.prompt) ? schema.prompt : "";
  }
  if (const auto named = match_field(record, "request"); named && is_request(*named)) {
    return *named;
  }
  // A log's "user" is the caller's id.
  const std::string_view usual = usual_prompt_field(record, schema);
  if (!usual.empty() && canonical_field_name(usual) != "user") {
    return is_request(usual) ? usual : sent_request_field(record, schema.response);
  }
  // An experiment's settings may name a model and a prompt too, but list no messages.
  std::vector<std::string_view> names = record.names();
  std::ranges::stable_partition(names, [&record](std::string_view name) {
    JsonParser parser;
    const std::optional<JsonView> body = as_structure(record[name], parser);
    return body && !list_member(*body, {"messages", "contents", "input"}).empty();
  });
  const auto found = std::ranges::find_if(names, is_request);
  return found != names.end() ? *found : damaged_request_field(record, response, !usual.empty());
}

// Beside a reply, a request may also be the mere text of the prompt.
void claim_plain_request(const JsonView& record, ChatSchema& schema) {
  const std::optional<JsonView> response = find_field(record, schema.response);
  if (!schema.has_request && schema.prompt.empty() && usual_prompt_field(record, schema).empty() && response &&
      holds_api_output(*response)) {
    schema.prompt = field_of_body(record, {"request", "req"});
  }
}

}  // namespace

std::string_view reply_beside_output(const JsonView& record) {
  if (!match_field(record, "request") || !(match_field(record, "output") || match_field(record, "completion"))) {
    return {};
  }
  const auto response = match_field(record, "response");
  return response && read_api_reply(record[*response]).has_envelope ? *response : "";
}

void find_logged_call(const JsonView& record, ChatSchema& schema) {
  if (schema.response.empty()) {
    schema.response = find_reply_field(record, schema.prompt.empty() ? usual_prompt_field(record, schema) : schema.prompt);
  }
  const std::string_view request = request_field(record, schema);
  if (request.empty()) {
    schema.has_request = schema.prompt.empty() && is_batch_result(record);
    claim_plain_request(record, schema);
    return;
  }
  schema.has_request = true;
  schema.prompt = request;
  schema.input = {};
  if (schema.response.empty()) {
    schema.response = field_of_body(record, {"response", "resp"});
  }
}

}  // namespace rhea
