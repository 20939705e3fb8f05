#include "rhea/serve/tool_calls.h"

#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <utility>

namespace rhea::serve {
namespace {

// Returns no call if the arguments are cut off.
ToolCallResponse as_call(const std::string& name, std::string arguments) {
  try {
    JsonParser parser;
    return {.content = "", .calls = {{.name = name, .arguments = parser.parse(name, arguments).to_json()}}};
  } catch (const Error&) {
    return {};
  }
}

}  // namespace

ToolCallParser::ToolCallParser(std::vector<std::string> tool_names, TextParameters text_parameters, bool reads_bare_json)
    : tool_names_(std::move(tool_names)),
      text_parameters_(std::move(text_parameters)),
      markers_(tool_call_markers()),
      reads_bare_json_(reads_bare_json) {}

ToolCallParser ToolCallParser::of_arguments(std::string tool_name) {
  ToolCallParser parser({std::move(tool_name)});
  parser.is_arguments_only_ = true;
  return parser;
}

std::string ToolCallParser::push(std::string_view text) {
  if (!is_opening_) {
    return release(markers_.push(text));
  }
  opening_ += text;
  const std::string_view start = trimmed(opening_);
  is_opening_ = start.empty() || (reads_bare_json_ && start.starts_with('{'));
  return is_opening_ ? "" : release(markers_.push(std::exchange(opening_, {})));
}

// White space alone before a call is no content.
std::string ToolCallParser::release(const std::string& content) {
  has_content_ = has_content_ || !trimmed(content).empty();
  blank_ += content;
  return has_content_ ? std::exchange(blank_, {}) : "";
}

ToolCallParser::Rest ToolCallParser::finish() {
  const std::string held = is_opening_ ? std::exchange(opening_, {}) : markers_.take_rest();
  const auto is_offered = [&](const ToolCall& call) { return std::ranges::count(tool_names_, call.name) > 0; };
  const Rest rest =
      is_arguments_only_ ? as_call(tool_names_.front(), held) : read_tool_calls(held, text_parameters_).value_or(Rest());
  const bool is_plain_json = is_opening_ && !(rest.content.empty() && std::ranges::all_of(rest.calls, is_offered));
  return rest.calls.empty() || is_plain_json ? Rest{.content = blank_ + held, .calls = {}} : rest;
}

}  // namespace rhea::serve
