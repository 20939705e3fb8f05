#include "rhea/eval/tasks/rendered_prompt.h"

#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>

namespace rhea {

std::optional<std::size_t> find_first_user_message(std::string_view prompt) {
  static const Regex header(R"((?i)(?:^|[<>|\x{FF5C}\n])#* ?(?:user|human)[\n<>|:\x{FF5C}]|<</SYS>>|\[INST\](?! <<SYS>>))");
  const std::optional<TextSpan> found = header.find(prompt, 0);
  return found ? std::optional(found->end) : std::nullopt;
}

std::span<const std::int32_t> closing_empty_thought(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt) {
  constexpr std::size_t kMostTokens = 32;
  static const Regex thought(R"((?:<think>\s*</think>|<\|channel>thought\s*<channel\|>)\s*$)");
  const auto is_within = [&](std::size_t tokens) {
    return thought.find(to_valid_text(tokenizer.decode(prompt.last(tokens))), 0).has_value();
  };
  if (!is_within(std::min(kMostTokens, prompt.size()))) {
    return {};
  }
  std::size_t tokens = 1;
  while (!is_within(tokens)) {
    ++tokens;
  }
  return prompt.last(tokens);
}

}  // namespace rhea
