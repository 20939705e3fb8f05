#include "rhea/chat/normalize/content_checks.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"

#include <fmt/format.h>

namespace rhea {

MessageChecker::MessageChecker(const Tokenizer& tokenizer) {
  for (std::int32_t id = 0; id < tokenizer.vocab_size(); ++id) {
    const std::string_view token = tokenizer.is_special(id) ? tokenizer.token(id) : std::string_view();
    if (token.empty()) {
      continue;
    }
    special_tokens_.emplace(token);
    lengths_.insert(token.size());
    if (first_bytes_.find(token.front()) == std::string::npos) {
      first_bytes_ += token.front();
    }
  }
}

void MessageChecker::check(const jinja::Value& message, std::set<std::string>& warnings) const {
  const std::string content = content_text(message);
  if (const std::string_view token = find_special_token(content); !token.empty()) {
    warnings.insert(fmt::format("a message contains {:?}, which is encoded as a special token, not as text", token));
  }
  if (string_field(message, "role") == "user" && trimmed(content).empty()) {
    warnings.emplace("a user message is empty");
  }
}

std::string_view MessageChecker::find_special_token(std::string_view text) const {
  for (std::size_t at = text.find_first_of(first_bytes_); at != std::string_view::npos;
       at = text.find_first_of(first_bytes_, at + 1)) {
    for (const std::size_t length : lengths_) {
      if (special_tokens_.contains(text.substr(at, length))) {
        return text.substr(at, length);
      }
    }
  }
  return {};
}

}  // namespace rhea
