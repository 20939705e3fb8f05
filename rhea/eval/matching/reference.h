// Compares a response with a reference answer, for GRPO's rewards and for the metrics of evaluation alike.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Returns the text in the form in which it is compared: NFC, with "\n" as the line end.
std::string comparable_text(std::string_view text);

// Returns the strings of a reference that is a JSON array of strings, without the empty ones; nothing for any other reference.
std::vector<std::string> listed_answers(std::string_view reference);

// Returns a reference that accepts only this text, also if that is a JSON array.
std::string literal_reference(const std::string& text);

// Returns the responses that are right: the listed answers, and the reference itself, which a fine-tune on it has learned.
std::vector<std::string> accepted_answers(std::string_view reference);

// Tells whether the final_number() of the response equals that of the reference, or of one of its listed answers.
bool matches_number(std::string_view response, std::string_view reference);
// Tells whether the reference is only a number such as 3.10, which may be a version, and the response does not spell it so.
bool drops_written_zero(std::string_view response, std::string_view reference);

// Tells whether matches_number() can be true for this reference.
bool has_final_number(std::string_view reference);

// Tells whether the reference stands for a number: it is one, or marks one as its answer. One with a leading zero is a code.
bool is_numeric_reference(std::string_view reference);

// Tells whether the reference is a worked solution that marks a number as its answer, as those of GSM8K and MATH do.
bool is_worked_solution(std::string_view reference);

struct ReferenceProblem {
  std::size_t index = 0;
  std::string text;  // continues "example 3 has the answer X, but"
  bool is_error = true;
};

// Finds a number such as 2.996 or 2,996 among references of which another has a decimal comma.
std::optional<ReferenceProblem> find_ambiguous_number(std::span<const std::string> references);

}  // namespace rhea
