// Tokenizes single questions as a model is asked them: with its system prompt and tools, and without thinking.
#pragma once

#include "rhea/chat/chat_template.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class Tokenizer;
struct Pretrained;

class QuestionPrompts {
 public:
  // The tokenizer must outlive this. `chat_template` is as dataset.chat_template. Throws UsageError if there is no template.
  QuestionPrompts(const Pretrained& source, const Tokenizer& tokenizer, const std::string& chat_template = "");

  // Returns the prompt, followed by the text of `response`.
  [[nodiscard]] std::vector<std::int32_t> encode(std::string_view question, std::string_view response = "") const;
  // The template's own is the last.
  [[nodiscard]] const std::vector<std::int32_t>& end_tokens() const { return end_tokens_; }

 private:
  const Tokenizer* tokenizer_;
  ChatTemplate chat_;
  ChatInput input_;
  std::vector<std::int32_t> end_tokens_;
};

}  // namespace rhea
