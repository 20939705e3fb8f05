#include "rhea/serve/tool_calls.h"

#include "rhea/core/text.h"

#include <algorithm>
#include <utility>

namespace rhea::serve {

ToolCallParser::ToolCallParser(std::vector<std::string> tool_names)
    : tool_names_(std::move(tool_names)), markers_(tool_call_markers()) {}

std::string ToolCallParser::push(std::string_view text) {
  if (!is_opening_) {
    return markers_.push(text);
  }
  opening_ += text;
  const std::string_view start = trimmed(opening_);
  is_opening_ = start.empty() || start.starts_with('{');
  return is_opening_ ? "" : markers_.push(std::exchange(opening_, {}));
}

ToolCallParser::Rest ToolCallParser::finish() {
  const std::string held = is_opening_ ? std::exchange(opening_, {}) : markers_.take_rest();
  const auto is_offered = [&](const ToolCall& call) { return std::ranges::count(tool_names_, call.name) > 0; };
  const Rest rest = read_tool_calls(held).value_or(Rest());
  const bool is_plain_json = is_opening_ && !(rest.content.empty() && std::ranges::all_of(rest.calls, is_offered));
  return rest.calls.empty() || is_plain_json ? Rest{.content = held, .calls = {}} : rest;
}

}  // namespace rhea::serve
