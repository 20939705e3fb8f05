// The texts between which models think before they answer.
#pragma once

#include "rhea/core/text.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace rhea {

struct ThoughtMarks {
  std::string_view open, close;
};

inline constexpr std::array kThoughtMarks = {
    ThoughtMarks{.open = "<think>", .close = "</think>"},
    ThoughtMarks{.open = "<|channel>thought\n", .close = "<channel|>"},  // Gemma 4
};

// Tells whether a special token is a part of the marks, so that decoding must keep it.
inline bool is_thought_token(std::string_view token) {
  return std::ranges::any_of(kThoughtMarks, [token](const ThoughtMarks& marks) {
    return token == marks.open.substr(0, marks.open.find('>') + 1) || token == marks.close;
  });
}

// Tells whether the response to this prompt begins inside a thought.
inline bool response_begins_in_thought(std::string_view prompt) {
  return std::ranges::any_of(kThoughtMarks,
                             [prompt](const ThoughtMarks& marks) { return trimmed(prompt).ends_with(trimmed(marks.open)); });
}

}  // namespace rhea
