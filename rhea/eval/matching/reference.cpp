#include "rhea/eval/matching/reference.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/eval/matching/final_number.h"
#include "rhea/tokenizers/text/pattern.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>

namespace rhea {
namespace {

std::vector<FinalNumber> reference_numbers(std::string_view reference) {
  std::vector<std::string> answers = listed_answers(reference);
  if (answers.empty()) {
    answers.emplace_back(reference);
  }
  std::vector<FinalNumber> numbers;
  for (const std::string& answer : answers) {
    if (std::optional<FinalNumber> number = final_number(answer)) {
      numbers.push_back(std::move(*number));
    }
  }
  return numbers;
}

// Accountants write -15 as (15), and some of their programs as 15-.
bool may_hide_minus(const std::string& reference) {
  static const Regex accounting(R"(\A\s*(?:\(\p{Sc}?\d[\d.,]*\)|\p{Sc}?\d[\d.,]*-)\s*\z)");
  return accounting.find(reference, 0) && has_final_number(reference);
}

}  // namespace

std::string comparable_text(std::string_view text) {
  std::string lines(text);
  replace_all(lines, "\r\n", "\n");
  const bool is_ascii = std::ranges::all_of(lines, [](unsigned char byte) { return byte < 0x80; });
  return is_ascii ? lines : to_normal_form(NormalForm::kNfc, lines);
}

std::vector<std::string> listed_answers(std::string_view reference) {
  if (!reference.starts_with('[')) {
    return {};
  }
  const std::string name = "reference";
  std::string json(reference);
  std::vector<std::string> answers;
  try {
    JsonParser parser;
    for (const JsonView& item : parser.parse(name, json).items()) {
      answers.emplace_back(trimmed(item.string()));
    }
  } catch (const Error&) {  // not JSON, or not only strings
    return {};
  }
  std::erase(answers, "");
  return answers;
}

std::string literal_reference(const std::string& text) {
  return listed_answers(text).empty() ? text : "[" + json_string(text) + "]";
}

std::vector<std::string> accepted_answers(std::string_view reference) {
  std::vector<std::string> answers = listed_answers(reference);
  answers.emplace_back(reference);
  return answers;
}

bool matches_number(std::string_view response, std::string_view reference) {
  if (has_unfinished_reasoning(response)) {
    return false;
  }
  return std::ranges::any_of(reference_numbers(reference), [response](const FinalNumber& expected) {
    const std::optional<FinalNumber> given = final_number(response, expected.value.mark == DecimalMark::kComma);
    return given && same_value(given->value, expected.value);
  });
}

bool drops_written_zero(std::string_view response, std::string_view reference) {
  static const Regex ends_in_zero(R"(\A\d+\.\d*[1-9]0+\z)");
  reference = trimmed(reference);
  return ends_in_zero.find(to_valid_text(reference), 0) && response.find(reference) == std::string_view::npos;
}

bool has_final_number(std::string_view reference) {
  return !reference_numbers(reference).empty();
}

bool is_numeric_reference(std::string_view reference) {
  static const Regex code(R"(\A\s*0\d)");
  return !code.find(to_valid_text(reference), 0) &&
         std::ranges::any_of(reference_numbers(reference),
                             [](const FinalNumber& number) { return number.is_alone || number.is_marked; });
}

bool is_worked_solution(std::string_view reference) {
  const bool has_markup = reference.find("####") != std::string_view::npos || reference.find("\\boxed") != std::string_view::npos;
  return has_markup && std::ranges::any_of(reference_numbers(reference), &FinalNumber::is_marked);
}

std::optional<ReferenceProblem> find_ambiguous_number(std::span<const std::string> references) {
  constexpr int kShownColumns = 40;
  if (const auto found = std::ranges::find_if(references, may_hide_minus); found != references.end()) {
    return ReferenceProblem{
        .index = static_cast<std::size_t>(found - references.begin()),
        .text = "that is ambiguous: it may be a negative number. Write the number alone, with any minus sign in front"};
  }
  std::optional<std::size_t> ambiguous;
  std::optional<std::size_t> with_comma;
  for (std::size_t i = 0; i < references.size() && !(ambiguous && with_comma); ++i) {
    for (const FinalNumber& number : reference_numbers(references[i])) {
      if (number.value.mark == DecimalMark::kAmbiguous && !ambiguous) {
        ambiguous = i;
      } else if (number.value.mark == DecimalMark::kComma && !with_comma) {
        with_comma = i;
      }
    }
  }
  if (!ambiguous || !with_comma) {
    return std::nullopt;
  }
  return ReferenceProblem{
      .index = *ambiguous,
      .text = fmt::format("that is ambiguous: the answer {:?} is written for a decimal comma, so the mark may "
                          "separate thousands or decimals. Write all answers with a decimal point and "
                          "without thousands separators",
                          elide_middle(references[*with_comma], kShownColumns))};
}

}  // namespace rhea
