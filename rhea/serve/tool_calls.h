// Finds tool calls in a response while it is generated.
#pragma once

#include "rhea/chat/response_format.h"
#include "rhea/serve/stop_filter.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea::serve {

class ToolCallParser {
 public:
  // Bare JSON counts as a call only if it names one of the tools, and so does any other call without a mark. The format must
  // outlive the parser.
  ToolCallParser(const ResponseFormat& format, std::vector<std::string> tool_names, TextParameters text_parameters = {},
                 bool reads_bare_json = true);

  // Reads the whole response as the arguments of this tool.
  static ToolCallParser of_arguments(std::string tool_name);

  // Returns the text that is content for certain. Holds back everything from the start of a possible call.
  std::string push(std::string_view text);

  // Parses what was held back. If any call in it is malformed or cut off, all of it is content.
  ToolCallResponse finish();

 private:
  std::string release(const std::string& content);

  const ResponseFormat* format_;
  std::vector<std::string> tool_names_;
  TextParameters text_parameters_;
  bool is_arguments_only_ = false;
  StopFilter markers_;
  Spellings first_markers_;  // of a call that must begin the response
  std::string opening_;      // the response so far, without blank_, while it may begin with one of those
  bool is_opening_ = true;
  std::string blank_;  // the content so far, while it is white space
  bool has_content_ = false;
};

}  // namespace rhea::serve
