// Finds tool calls in a response while it is generated. chat/tool_calls.h lists the formats.
#pragma once

#include "rhea/chat/tool_calls.h"
#include "rhea/serve/stop_filter.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea::serve {

using rhea::is_tool_call_token;
using rhea::ToolCall;

class ToolCallParser {
 public:
  // Bare JSON counts as a call only if it names one of the tools.
  explicit ToolCallParser(std::vector<std::string> tool_names, TextParameters text_parameters = {}, bool reads_bare_json = true);

  // Reads the whole response as the arguments of this tool (ToolCallFormat::kArgumentsOnly).
  static ToolCallParser of_arguments(std::string tool_name);

  // Returns the text that is content for certain. Holds back everything from the start of a possible call.
  std::string push(std::string_view text);

  using Rest = ToolCallResponse;
  // Parses what was held back. If any call in it is malformed or cut off, all of it is content.
  Rest finish();

 private:
  std::string release(const std::string& content);

  std::vector<std::string> tool_names_;
  TextParameters text_parameters_;
  bool is_arguments_only_ = false;
  StopFilter markers_;
  std::string opening_;  // the response so far, while it is blank or starts like bare JSON
  bool is_opening_ = true;
  bool reads_bare_json_;
  std::string blank_;  // the content so far, while it is white space
  bool has_content_ = false;
};

}  // namespace rhea::serve
