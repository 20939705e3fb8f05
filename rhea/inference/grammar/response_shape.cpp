#include "rhea/inference/grammar/response_shape.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/inference/grammar/json_schema.h"

#include <nlohmann/json.hpp>

namespace rhea {

ThoughtShape thought_shape(std::string_view prompt, std::string_view template_source) {
  if (prompt.ends_with(harmony::kStart) &&
      prompt.find(harmony::kMessage) != std::string_view::npos) {  // all before the answer's text
    return {.close = std::string(harmony::kFinalHeader.substr(harmony::kChannel.size())), .open = std::string(harmony::kChannel)};
  }
  for (const auto& [open, close] : kThoughtMarks) {
    if (trimmed(prompt).ends_with(trimmed(open))) {
      return {.close = std::string(close)};
    }
    if (template_source.find(close) != std::string_view::npos && !trimmed(prompt).ends_with(close)) {
      return {.close = std::string(close), .open = std::string(open)};
    }
  }
  return {};
}

std::string read_schema_setting(const std::string& value, std::string_view key) {
  if (value.empty()) {
    return {};
  }
  if (value == "json") {
    return std::string(kAnyObjectSchema);
  }
  try {
    std::string schema = trimmed(value).starts_with('{') ? value : read_file(value, kMaxSchemaBytes);
    enforceable_schema(schema);
    return schema;
  } catch (const Error& error) {
    fail_usage("{}: {}", key, error.what());
  }
}

}  // namespace rhea
