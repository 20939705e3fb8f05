#include "cli/report/tool_turns.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/failure.h"
#include "rhea/core/json_string.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/chat_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

namespace rhea::cli::report {
namespace {

using Messages = std::span<const jinja::Value>;

bool is_from(const jinja::Value& message, std::string_view role) {
  return string_field(message, "role") == role;
}

// Some templates write a result as a JSON string.
bool shows_content(std::string_view rendered, const jinja::Value& message) {
  const std::string content = content_text(message);
  return rendered.find(trimmed(content)) != std::string_view::npos ||
         rendered.find(json_string(content)) != std::string_view::npos;
}

bool shows_response(std::string_view reference, const jinja::Value& response) {
  const auto is_named = [reference](const jinja::Value& call) {
    const jinja::Value function = get_field(call, "function");
    return reference.find(string_field(function, "name")) != std::string_view::npos;
  };
  return shows_content(reference, without_reasoning(response)) &&
         std::ranges::all_of(list_field(response, "tool_calls"), is_named);
}

// Returns the places of the responses that may be the example's. A short result, such as "ok", can be part of a user's message.
std::vector<std::size_t> fitting_responses(Messages messages, std::string_view prompt, std::string_view reference) {
  std::vector<std::size_t> places;
  for (std::size_t i = 1; i < messages.size(); ++i) {
    if (is_assistant(messages[i]) && shows_content(prompt, messages[i - 1]) && shows_response(reference, messages[i])) {
      places.push_back(i);
    }
  }
  return places;
}

void add_turns(const jinja::Value& message, std::vector<Turn>& turns) {
  const std::string content = content_text(message);
  if (!is_assistant(message)) {
    turns.push_back({.label = is_from(message, "tool") ? "tool result" : "prompt", .text = content});
  } else if (!trimmed(content).empty()) {
    turns.push_back({.label = "assistant", .text = content});
  }
  for (const jinja::Value& call : list_field(message, "tool_calls")) {
    const jinja::Value function = get_field(call, "function");
    const jinja::Value given = get_field(function, "arguments");
    const std::string arguments = given.is_string() ? jinja::to_text(given) : jinja::to_json(given, {});
    turns.push_back({.label = "tool call", .text = fmt::format("{}({})", string_field(function, "name"), arguments)});
  }
}

std::vector<Turn> turns_since_request(Messages messages) {
  std::vector<Turn> turns;
  for (const jinja::Value& message : messages) {
    if (is_from(message, "user")) {
      turns.clear();
    }
    if (!is_from(message, "system")) {
      add_turns(message, turns);
    }
  }
  return turns;
}

}  // namespace

std::vector<Turn> tool_turns_before(const JsonView& record, std::string_view prompt, std::string_view reference) {
  std::vector<Turn> turns;
  failure_of([&] {  // a record that needs its dataset.column_map keeps the saved prompt
    const std::vector<jinja::Value> messages =
        ChatRecordReader({}, /*reads_prompts=*/false, {.checks_media = false}).read(record).messages;
    const std::vector<std::size_t> places = fitting_responses(messages, prompt, reference);
    if (places.size() == 1 && is_from(messages[places[0] - 1], "tool")) {
      turns = turns_since_request(Messages(messages).first(places[0]));
    }
  });
  return turns;
}

}  // namespace rhea::cli::report
