// Short general questions and instructions, which most chat models can answer.
#pragma once

#include <span>
#include <string_view>

namespace rhea {

struct GeneralQuestion {
  std::string_view prompt;
  std::string_view answers;  // words, of which a right response has one. The prompt has none of them

  [[nodiscard]] bool is_answered_by(std::string_view response) const;
};

std::span<const GeneralQuestion> general_questions();

}  // namespace rhea
