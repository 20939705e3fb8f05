// Names a chat's schema for the log.
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/chat_record.h"

#include <fmt/format.h>

namespace rhea {
namespace {

std::string_view layout_of_messages(std::string_view field) {
  const std::string name = canonical_field_name(field);
  if (name == "contents") {
    return "Gemini";
  }
  if (field == "chat") {
    return "conversations";
  }
  return name == "conversations" ? "ShareGPT" : "OpenAI messages";
}

std::string_view layout_of_prompt(std::string_view field) {
  const std::string name = canonical_field_name(field);
  if (name == "instruction") {
    return "Alpaca";
  }
  return name == "question" ? "question/answer" : "prompt/completion";
}

}  // namespace

std::string describe_schema(const ChatSchema& schema) {
  if (!schema.messages.empty()) {
    return fmt::format("{} (field {:?})", layout_of_messages(schema.messages), schema.messages);
  }
  return fmt::format("{} (prompt: {:?}{}, response: {:?})", layout_of_prompt(schema.prompt), schema.prompt,
                     schema.input.empty() ? "" : fmt::format(" + {:?}", schema.input), schema.response);
}

}  // namespace rhea
