// What a response must look like: JSON of a schema, tool calls, or either, after a thought if the model has one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct ResponseFormat;

struct ToolSchema {
  std::string name;
  std::string parameters;  // a JSON schema of an object
  bool is_strict = true;   // false: if the schema cannot be enforced, the names of its properties are
};

struct ThoughtShape {
  std::string close = {};  // empty: the response has no thought
  std::string open = {};   // empty: the prompt has opened the thought; else the model may
};

struct ResponseShape {
  std::string json_schema = {};  // of the content; empty: any text
  std::vector<ToolSchema> tools = {};
  const ResponseFormat* format = nullptr;  // null: the common one
  bool is_arguments_only = false;          // the whole response is the arguments of the only tool
  bool must_call = false;
  bool parallel_calls = true;
  ThoughtShape thought = {};
};

// Returns whether the model thinks after this prompt, which its chat template has rendered.
ThoughtShape thought_shape(std::string_view prompt, std::string_view template_source, const ResponseFormat* format = nullptr);

// Returns the schema that a setting gives: "json" for any object, the text of a schema, or the path of one. Empty for an empty
// setting. Throws UsageError naming `key` if it is not supported.
std::string read_schema_setting(const std::string& value, std::string_view key);

}  // namespace rhea
