#include "rhea/eval/matching/final_number.h"

#include "rhea/core/text.h"
#include "rhea/core/utf8.h"
#include "rhea/eval/matching/plain_math.h"
#include "rhea/tokenizers/text/regex.h"

#include <algorithm>
#include <string>
#include <vector>

namespace rhea {
namespace {

// A number in plain_math() text, with what surrounds it.
struct NumberInText {
  std::string_view before;
  std::string_view number;
  std::string_view after;
};

NumberInText number_at(std::string_view text, TextSpan span) {
  constexpr std::size_t kContextBytes = 48;
  std::size_t first = span.begin - std::min(span.begin, kContextBytes);
  while (continues_character(text[first])) {
    ++first;
  }
  return {.before = text.substr(first, span.begin - first),
          .number = text.substr(span.begin, span.end - span.begin),
          .after = text.substr(span.end)};
}

// Tells whether the digits belong to a name or a unit: CO2, COVID-19, cm^2, x_1.
bool belongs_to_word(const NumberInText& found) {
  static const Regex word(R"((?:(?<![\\0-9A-Za-z])(?:[A-Za-z]+(?:_\{?)?|[A-Z]{2,}-)|(?<![\\A-Za-z])[A-Za-z]+\^\{?)\z)");
  return word.find(found.before, 0).has_value();
}

std::vector<NumberInText> numbers_in(std::string_view text) {
  static const std::string decimal = R"((?:(?:\d{1,3}+(?: \d{3}(?!\d))++|\d++)(?:[.,'_]\d++)*+|(?<![\w.])\.\d++))";
  static const Regex number(R"((?:(?<![0-9A-Za-z)}\]])-)?(?:\d++ (?=\d++/\d))?)" + decimal + "(?: ?/ ?" + decimal +
                            R"()?(?:[eE][-+]?\d++)*+)");
  std::vector<NumberInText> numbers;
  for (auto span = number.find(text, 0); span; span = number.find(text, span->end)) {
    if (const NumberInText found = number_at(text, *span); !belongs_to_word(found)) {
      numbers.push_back(found);
    }
  }
  return numbers;
}

bool is_fragment(const NumberInText& found) {
  static const std::string function = "sqrt|log|ln|sin|cos|tan|exp";
  static const std::string command =
      R"(\\(?:frac|binom|times|cdot|div|pm|pi|over|overline|bar|[lgn]eq?|)" + function + ")(?![a-z])";
  static const Regex left(
      R"((?:(?:[\d)}\]π%]|(?<![\w</])[a-z]|\d[a-z]) *(?:[-+*/×÷·⋅≤≥≠]|[<>]=?) *|[\^√±] *|\d *x *|\d(?::(?! )| : ))"
      R"(|[\d}]_|\de\d+ ?|[-\d](?=\()|[}\]](?=\{)|[(\[] *-?[\d./]+(?:, *-?[\d./]+)*, *|\b(?:)" +
      function + R"()(?=\()|)" + command + R"( *)[({\[]* *\z)");
  static const Regex right(R"(\A(?:[)}]* *(?:\^|[-+*/×÷·⋅±] *[({]*(?:[\d\\π√]|[xyzn]\b))|\.? *(?:[π√]|)" + command +
                           R"()|(?:[xyzi]|pi)(?![A-Za-z])|e\^|:\d|\}\{|(?i:[ -]?dozens?\b)))");
  static const Regex operand(R"((?:[\d)] *|-)\z)");
  static const Regex pair(R"(\A\d+,\d\d?\z)");
  const bool is_subtracted = found.number.starts_with('-') && operand.find(found.before, 0);
  const bool is_pair = (found.before.ends_with('(') || found.before.ends_with('[')) && pair.find(found.number, 0);
  return is_subtracted || is_pair || left.find(found.before, 0) || right.find(found.after, 0);
}

enum class Pick { kLast, kFirst, kOnly };

// The part of a text that holds its answer.
struct AnswerPart {
  std::size_t position = 0;
  std::string_view text;
  Pick pick = Pick::kLast;
};

std::optional<AnswerPart> boxed_part(std::string_view text) {
  constexpr std::string_view kOpening = R"(\boxed{)";
  const std::size_t position = text.rfind(kOpening);
  if (position == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view rest = text.substr(position + kOpening.size());
  int depth = 1;
  for (std::size_t i = 0; i < rest.size(); ++i) {
    depth += static_cast<int>(rest[i] == '{') - static_cast<int>(rest[i] == '}');
    if (depth == 0) {
      return AnswerPart{.position = position, .text = rest.substr(0, i), .pick = Pick::kOnly};
    }
  }
  return std::nullopt;
}

std::optional<AnswerPart> last_part(const Regex& pattern, std::string_view text, Pick pick) {
  std::optional<AnswerPart> part;
  for (auto span = pattern.find(text, 0); span; span = pattern.find(text, span->end)) {
    part = {.position = span->begin, .text = text.substr(span->begin, span->end - span->begin), .pick = pick};
  }
  return part;
}

std::optional<AnswerPart> marked_part(std::string_view text) {
  // GSM8K's mark, but not a numbered heading in Markdown: "#### 2. Add them".
  static const Regex hashes(R"(#### *+(?!\d++[.)] ++\S.*+\n)\K-?\.?\d.*+)");
  static const Regex tags(R"(<answer>\K[^<]++(?=</answer>))");
  static const Regex phrase(R"((?im)\banswer(?: is:?|:) *+\K-?\d++(?:[.,/]\d++)*+(?= *+(?:\.\s|\.?$|,? *(?:because|since)\b)))");
  std::optional<AnswerPart> last = boxed_part(text);
  for (const auto& part :
       {last_part(hashes, text, Pick::kFirst), last_part(tags, text, Pick::kLast), last_part(phrase, text, Pick::kOnly)}) {
    if (part && (!last || part->position > last->position)) {
      last = part;
    }
  }
  return last;
}

bool has_words(std::string_view text) {
  static const Regex letter(R"((?!(?<=\d)[eE][-+]?\d)\p{L})");
  return letter.find(text, 0).has_value();
}

// Returns what follows the last of the separators, or all.
std::string_view after_last(std::string_view text, std::string_view separators) {
  return text.substr(text.find_last_of(separators) + 1);
}

std::optional<NumberInText> pick_number(const AnswerPart& part) {
  // Without words between them, several numbers are a list, as in "3, 4". GSM8K closes its calculations with ">>".
  const std::string_view result = after_last(trimmed(part.text), "=\n");
  const bool is_list = !has_words(result) && result.find(">>") == std::string_view::npos && numbers_in(result).size() > 1;
  const bool is_result = part.pick == Pick::kOnly || (part.pick == Pick::kFirst && !has_words(part.text));
  const std::vector<NumberInText> numbers = numbers_in(is_result ? after_last(part.text, "=") : part.text);
  if (is_list || numbers.empty() || (part.pick == Pick::kOnly && numbers.size() > 1)) {
    return std::nullopt;
  }
  return part.pick == Pick::kFirst ? numbers.front() : numbers.back();
}

}  // namespace

std::optional<FinalNumber> final_number(std::string_view text, bool prefers_comma) {
  const std::string plain = plain_math(text);
  const std::optional<AnswerPart> marked = marked_part(plain);
  const std::optional<NumberInText> found = pick_number(marked.value_or(AnswerPart{.text = plain}));
  if (!found || is_fragment(*found)) {
    return std::nullopt;
  }
  std::optional<ExactNumber> value = parse_exact_number(found->number, prefers_comma);
  if (!value) {
    return std::nullopt;
  }
  return FinalNumber{.value = std::move(*value),
                     .is_marked = marked.has_value(),
                     .is_alone = !has_words(plain) && numbers_in(plain).size() == 1};
}

}  // namespace rhea
