#include "rhea/data/sample_formats/prompt_hashes.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/hash.h"
#include "rhea/core/lower_case.h"

namespace rhea {
namespace {

// A history often lacks the reasoning that a response had when it was new.
std::vector<std::uint64_t> hash_each_exchange(std::span<const jinja::Value> messages) {
  std::vector<std::uint64_t> hashes;
  std::optional<std::string> before;
  bool follows_user = false;
  for (const jinja::Value& message : messages) {
    if (string_field(message, "role") == "system") {
      continue;
    }
    std::string text = squeezed_text(content_text(without_reasoning(message)));
    for (const jinja::Value& call : list_field(message, "tool_calls")) {
      text += jinja::to_json(call, {});
    }
    if (before && is_assistant(message)) {
      hashes.push_back(xxh64(*before + " " + text));
    }
    const bool is_user = string_field(message, "role") == "user";
    before = is_user && follows_user ? before.value_or("") + text : text;  // such as a document, and a question about it
    follows_user = is_user;
  }
  return hashes;
}

}  // namespace

std::string squeezed_text(std::string text) {
  std::erase_if(text, [](unsigned char c) { return std::isspace(c) != 0; });
  return lower_case(std::move(text));
}

PromptHashes hash_messages(std::span<const jinja::Value> messages) {
  std::string system;
  std::string prompt;
  std::string turns;
  std::string responses;
  for (const jinja::Value& message : messages) {
    const std::string text = squeezed_text(content_text(message));
    if (string_field(message, "role") == "system") {
      system += text;
    } else if (is_assistant(message)) {
      if (prompt.empty()) {
        prompt = turns;
      }
      responses += text;
    } else {
      turns += text;
    }
  }
  return {.system = xxh64(system),
          .prompt = xxh64(prompt.empty() ? turns : prompt),
          .turns = xxh64(turns),
          .example = xxh64(turns + responses),
          .exchanges = hash_each_exchange(messages)};
}

PromptHashes hash_exchange(std::string_view prompt, std::string_view response) {
  return hash_messages(std::array{make_message("user", prompt), make_message("assistant", response)});
}

}  // namespace rhea
