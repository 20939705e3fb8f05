// Finds tool calls in a response while it is generated. The formats:
//
//   Hermes, Qwen   <tool_call>{"name": ..., "arguments": {...}}</tool_call>, repeated
//   Llama 3        {"name": ..., "parameters": {...}} as the whole response, or after <|python_tag|>
//   Mistral        [TOOL_CALLS][{"name": ..., "arguments": {...}}, ...] or [TOOL_CALLS]name[ARGS]{...}, repeated
#pragma once

#include "rhea/serve/stop_filter.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea::serve {

struct ToolCall {
  std::string name;
  std::string arguments;  // a JSON object
  bool operator==(const ToolCall&) const = default;
};

// Tells whether a special token belongs to one of the formats, so that decoding must keep it.
bool is_tool_call_token(std::string_view token);

class ToolCallParser {
 public:
  // Bare JSON counts as a call only if it names one of the tools.
  explicit ToolCallParser(std::vector<std::string> tool_names);

  // Returns the text that is content for certain. Holds back everything from the start of a possible call.
  std::string push(std::string_view text);

  struct Rest {
    std::string content;
    std::vector<ToolCall> calls;
  };
  // Parses what was held back. If any call in it is malformed or cut off, all of it is content.
  Rest finish();

 private:
  std::vector<std::string> tool_names_;
  StopFilter markers_;
  std::string opening_;  // the response so far, while it is blank or starts like bare JSON
  bool is_opening_ = true;
};

}  // namespace rhea::serve
