// The texts between which models think before they answer. gpt-oss writes its thoughts as messages of their own (harmony.h).
#pragma once

#include "rhea/chat/harmony.h"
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
    ThoughtMarks{.open = "[THINK]", .close = "[/THINK]"},                // Mistral
};

// Returns the marks that a chat template writes or looks for, and else the usual ones.
inline ThoughtMarks thought_marks_in(std::string_view template_source) {
  const auto is_there = [&](const ThoughtMarks& marks) { return template_source.find(marks.close) != std::string_view::npos; };
  const auto* const found = std::ranges::find_if(kThoughtMarks, is_there);
  return found == kThoughtMarks.end() ? kThoughtMarks.front() : *found;
}

// Tells whether the closing mark at this place is only talked about: it stands in quotes, or as a word within a line.
inline bool is_mentioned(std::string_view text, std::size_t at, std::size_t size) {
  const char before = at > 0 ? text[at - 1] : '\n';
  const char after = at + size < text.size() ? text[at + size] : '\0';
  const bool is_quoted = before == after && (before == '`' || before == '"' || before == '\'');
  return after != '\n' && (before == ' ' || is_quoted || (before != '\n' && after == ' '));
}

// Tells whether a special token is a part of the marks, so that decoding must keep it.
inline bool is_thought_token(const Tokenizer& tokenizer, std::string_view token) {
  const auto is_part = [token](const ThoughtMarks& marks) {
    return token == marks.open.substr(0, marks.open.find_first_of(">]") + 1) || token == marks.close;
  };
  return std::ranges::any_of(kThoughtMarks, is_part) ||
         (std::ranges::count(harmony::kInnerMarks, token) > 0 && harmony::is_vocabulary(tokenizer));
}

// Returns the length of the response's reasoning, up to and with the first closing mark; 0 if there is no such mark, or a mere
// mention of one. In harmony, it is the length of all that precedes the answer or the call.
inline std::size_t reasoning_length(std::string_view response) {
  if (harmony::is_response(response)) {
    return harmony::find_answer(response).value_or(0);
  }
  const auto position = [response](const ThoughtMarks& marks) { return response.find(marks.close); };
  const ThoughtMarks first = std::ranges::min(kThoughtMarks, {}, position);
  const std::size_t at = position(first);
  const bool is_opened = trimmed(response).starts_with(trimmed(first.open));
  return at == std::string_view::npos || (!is_opened && is_mentioned(response, at, first.close.size())) ? 0
                                                                                                        : at + first.close.size();
}

// Tells whether the response opens a thought and never closes it.
inline bool has_unfinished_reasoning(std::string_view response) {
  if (harmony::is_response(response)) {
    return !harmony::find_answer(response);
  }
  const auto opens = [response](const ThoughtMarks& marks) { return trimmed(response).starts_with(trimmed(marks.open)); };
  return std::ranges::any_of(kThoughtMarks, opens) && reasoning_length(response) == 0;
}

}  // namespace rhea
