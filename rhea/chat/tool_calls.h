// Reads the tool calls of a response. The formats:
//
//   Hermes, Qwen   <tool_call>{"name": ..., "arguments": {...}}</tool_call>, repeated
//   Llama 3        {"name": ..., "parameters": {...}} as the whole response, or after <|python_tag|>
//   Mistral        [TOOL_CALLS][{"name": ..., "arguments": {...}}, ...] or [TOOL_CALLS]name[ARGS]{...}, repeated
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct ToolCall {
  std::string name;
  std::string arguments;  // a JSON object
  bool operator==(const ToolCall&) const = default;
};

struct ToolCallResponse {
  std::string content;  // the text around the calls
  std::vector<ToolCall> calls;
};

// Tells whether a special token belongs to one of the formats, so that decoding must keep it.
bool is_tool_call_token(std::string_view token);

// Returns the texts with which a call begins, unless it is bare JSON.
std::vector<std::string> tool_call_markers();

// Returns nothing if a call is malformed or cut off. A response that starts with a brace counts as a call.
std::optional<ToolCallResponse> read_tool_calls(std::string_view response);

}  // namespace rhea
