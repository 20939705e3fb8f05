#include "rhea/inference/grammar/response_shape.h"

#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/inference/grammar/json_schema.h"

#include <nlohmann/json.hpp>

namespace rhea {

ThoughtShape thought_shape(std::string_view prompt, std::string_view template_source, const ResponseFormat* format) {
  if (prompt.ends_with(harmony::kStart) &&
      prompt.find(harmony::kMessage) != std::string_view::npos) {  // all before the answer's text
    return {.close = std::string(harmony::kFinalHeader.substr(harmony::kChannel.size())), .open = std::string(harmony::kChannel)};
  }
  std::vector<ThoughtMarks> known(kThoughtMarks.begin(), kThoughtMarks.end());
  if (format != nullptr) {
    known.insert(known.begin(), format->thought());
  }
  for (const auto& [open, close] : known) {
    if (trimmed(prompt).ends_with(trimmed(open))) {
      return {.close = std::string(close)};
    }
    if (template_source.find(close) != std::string_view::npos && !trimmed(prompt).ends_with(close)) {
      return {.close = std::string(close), .open = std::string(open)};
    }
  }
  const std::optional<PromptSettings> tuned = embedded_prompt_settings(template_source);
  if (tuned && tuned->thinking == kThinkingOn && !trimmed(prompt).ends_with(known.front().close)) {  // the template has no marks
    return {.close = std::string(known.front().close), .open = std::string(known.front().open)};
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
