// Short general questions, instructions and questions about a given text, which most chat models can answer.
#pragma once

#include <span>
#include <string_view>

namespace rhea {

struct GeneralQuestion {
  std::string_view prompt;
  std::string_view answers;      // words, of which a right response has one
  std::string_view decoys = {};  // words that must not come before it. They keep an echo of the prompt from passing

  [[nodiscard]] bool is_answered_by(std::string_view response) const;
};

std::span<const GeneralQuestion> general_questions();

}  // namespace rhea
