// Reads the tool calls of a response. ResponseFormat (response_format.h) chooses between the two readers.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

class JsonView;

struct ToolCall {
  std::string name;
  std::string arguments;  // a JSON object
  bool operator==(const ToolCall&) const = default;
};

struct ToolCallResponse {
  std::string content;  // the text around the calls
  std::vector<ToolCall> calls;
};

// What the tools' schemas say of their parameters. Qwen3.5's format writes the string "5" as it writes the number.
struct TextParameters {
  std::map<std::pair<std::string, std::string>, std::set<std::string>> types = {};  // by tool and parameter
  std::set<std::string> closed_tools = {};                                          // which take no other parameters
  // Tells whether text that reads as `json` means that value. It does if the parameter takes its type, or no string.
  [[nodiscard]] bool allows(const std::string& tool, const std::string& key, std::string_view json) const;
};
// `function` has a tool's name and parameters. A malformed schema adds nothing.
void add_text_parameters(const JsonView& function, TextParameters& parameters);

inline constexpr std::string_view kHermesOpen = "<tool_call>";
inline constexpr std::string_view kHermesClose = "</tool_call>";

// What a template writes at one place of a call. In reading, white space is free, a number stands for any, and so do the name
// and the id of a probe's call.
using Spellings = std::vector<std::string>;
inline constexpr std::string_view kProbeName = "qzname";  // and a digit
inline constexpr std::string_view kProbeId = "call0000";  // likewise

struct CallEnd {
  Spellings next = {};  // up to the name of a further call
  Spellings last = {};  // from the shortest text that completes the call to all that the template writes
};

// The texts between the fields of a call: opening NAME arguments (OBJECT | KEY open VALUE [separator KEY ...]) end.
struct CallSyntax {
  Spellings openings = {};
  Spellings first_openings = {};  // which begin a call only at the start of a response
  Spellings arguments = {};       // up to the first key, or up to and with the brace of an object
  std::string quote = {};         // stands for " in values; empty: none
  Spellings separator = {};       // empty: the arguments are one object
  Spellings literal_open = {};
  Spellings string_open = {};  // of a string that is not escaped
  std::string string_close = {};
  bool sorts_keys = false;  // whatever their case, as Jinja's dictsort does
  CallEnd after_arguments = {};
  CallEnd after_name = {};  // of a call without arguments
};

// Returns where the longest spelling that begins at `at` ends, or npos.
std::size_t match_spelling(const Spellings& spellings, std::string_view text, std::size_t at = 0);

// Both take linear time, and return nothing if a call is malformed or cut off.
std::optional<ToolCallResponse> read_tool_calls(const CallSyntax& syntax, std::string_view response, const TextParameters& texts);
// Reads what any model may write: {"name": ..., "arguments": {...}} between Hermes' marks or at the response's start, and a
// message of gpt-oss to a tool (harmony.h).
std::optional<ToolCallResponse> read_tool_calls(std::string_view response);

// Returns the calls between Hermes' marks.
std::string write_tool_calls(const std::vector<ToolCall>& calls);

}  // namespace rhea
