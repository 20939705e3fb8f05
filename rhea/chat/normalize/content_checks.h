// Warnings about text that can be trained on but is probably a mistake.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/tokenizers/tokenizer.h"

#include <set>
#include <string>
#include <string_view>

namespace rhea {

class MessageChecker {
 public:
  explicit MessageChecker(const Tokenizer& tokenizer);

  // Adds warnings for a special token in the content and for an empty user message.
  void check(const jinja::Value& message, std::set<std::string>& warnings) const;

 private:
  std::string_view find_special_token(std::string_view text) const;

  std::set<std::string, std::less<>> special_tokens_;
  std::set<std::size_t> lengths_;  // of the special tokens
  std::string first_bytes_;        // of the special tokens
};

}  // namespace rhea
