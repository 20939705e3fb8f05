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

ToolCallParser::ToolCallParser(const ResponseFormat& format, std::vector<std::string> tool_names, TextParameters text_parameters,
                               bool reads_bare_json)
    : format_(&format),
      tool_names_(std::move(tool_names)),
      text_parameters_(std::move(text_parameters)),
      markers_(format.call_markers()) {
  for (const std::string& opening : format.calls ? format.calls->first_openings : Spellings()) {
    first_markers_.emplace_back(opening.substr(0, 1));
  }
  if (reads_bare_json) {
    first_markers_.emplace_back("{");
  }
}

ToolCallParser ToolCallParser::of_arguments(std::string tool_name) {
  ToolCallParser parser(ResponseFormat::common(), {std::move(tool_name)});
  parser.is_arguments_only_ = true;
  return parser;
}

std::string ToolCallParser::push(std::string_view text) {
  if (!is_opening_) {
    return release(markers_.push(text));
  }
  const std::size_t blank = opening_.empty() ? std::min(text.find_first_not_of(kSpaces), text.size()) : 0;
  blank_ += text.substr(0, blank);
  opening_ += text.substr(blank);
  const auto may_begin = [this](const std::string& marker) { return opening_.starts_with(marker); };
  is_opening_ = opening_.empty() || std::ranges::any_of(first_markers_, may_begin);
  return is_opening_ ? "" : release(markers_.push(std::exchange(opening_, {})));
}

// White space alone before a call is no content.
std::string ToolCallParser::release(const std::string& content) {
  has_content_ = has_content_ || !trimmed(content).empty();
  blank_ += content;
  return has_content_ ? std::exchange(blank_, {}) : "";
}

ToolCallResponse ToolCallParser::finish() {
  const std::string held = is_opening_ ? std::exchange(opening_, {}) : markers_.take_rest();
  const auto is_offered = [&](const ToolCall& call) { return std::ranges::count(tool_names_, call.name) > 0; };
  const ToolCallResponse rest = is_arguments_only_ ? as_call(tool_names_.front(), held)
                                                   : format_->read_calls(held, text_parameters_).value_or(ToolCallResponse());
  const bool is_plain_json =
      is_opening_ && !((rest.content.empty() || !held.starts_with('{')) && std::ranges::all_of(rest.calls, is_offered));
  return rest.calls.empty() || is_plain_json ? ToolCallResponse{.content = blank_ + held, .calls = {}} : rest;
}

}  // namespace rhea::serve
