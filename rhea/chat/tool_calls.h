// Reads the tool calls of a response. The formats:
//
//   Hermes, Qwen   <tool_call>{"name": ..., "arguments": {...}}</tool_call>, repeated
//   Llama 3        {"name": ..., "parameters": {...}} as the whole response, or after <|python_tag|>
//   Mistral        [TOOL_CALLS][{"name": ..., "arguments": {...}}, ...] or [TOOL_CALLS]name[ARGS]{...}, repeated
//   Qwen3.5        <tool_call><function=name><parameter=key>value</parameter></function></tool_call>, repeated
//   Gemma 4        <|tool_call>call:name{key:<|"|>text<|"|>}<tool_call|>, repeated
//   FunctionGemma  <start_function_call>call:name{key:<escape>text<escape>}<end_function_call>, repeated
//   LFM2           <|tool_call_start|>[name(key="text"), ...]<|tool_call_end|>
//   OLMo 3         <function_calls>name(key="text"), one on each line</function_calls>
//   gpt-oss        a message with the recipient functions.name (harmony.h)
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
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

enum class ToolCallFormat : std::uint8_t {
  kHermes,
  kLlama,
  kMistralList,
  kMistral,
  kQwenXml,
  kGemma,
  kPythonic,
  kOlmo,
  kArgumentsOnly,  // the whole response is the arguments of the only tool; no model is trained for it, and it is not read here
  kHarmony,
};

// Returns the format that a chat template writes or asks for; nothing if it has none of them.
std::optional<ToolCallFormat> tool_call_format(std::string_view template_source);

// The parameters whose schema allows strings, by the names of tool and parameter, and whether it allows null too. Qwen3.5's
// format writes the string "5" as it writes the number.
using TextParameters = std::map<std::pair<std::string, std::string>, bool>;

// Tells whether a special token belongs to one of the formats, so that decoding must keep it.
bool is_tool_call_token(std::string_view token);

// Returns the texts with which a call begins, unless it is bare JSON.
std::vector<std::string> tool_call_markers();

// Returns nothing if a call is malformed or cut off. A response that starts with a brace counts as a call.
std::optional<ToolCallResponse> read_tool_calls(std::string_view response, const TextParameters& text_parameters = {});

}  // namespace rhea
