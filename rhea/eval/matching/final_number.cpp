#include "rhea/eval/matching/final_number.h"

#include "rhea/core/text.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

namespace rhea {
namespace {

// Knows the Arabic, Indic and Southeast Asian scripts, and full-width digits.
std::optional<char> ascii_digit(std::int32_t code) {
  constexpr std::array kZeros = {0x660, 0x6F0, 0x966, 0x9E6, 0xA66, 0xAE6,  0xB66,  0xBE6, 0xC66,
                                 0xCE6, 0xD66, 0xE50, 0xED0, 0xF20, 0x1040, 0x17E0, 0xFF10};
  for (const int zero : kZeros) {
    if (code >= zero && code < zero + 10) {
      return static_cast<char>('0' + code - zero);
    }
  }
  return std::nullopt;
}

std::string with_ascii_digits(std::string_view text) {
  std::string ascii;
  for_each_character(text, [&ascii](const Character& character) {
    if (const std::optional<char> digit = ascii_digit(character.code)) {
      ascii += *digit;
    } else if (character.code >= 0) {
      ascii += character.bytes;
    }
  });
  return ascii;
}

struct Rewrite {
  Rewrite(const char* from, const char* to) : pattern(from), replacement(to) {}
  Regex pattern;
  std::string_view replacement;
};

std::string rewritten(std::string text, const std::vector<Rewrite>& rewrites) {
  for (const Rewrite& rewrite : rewrites) {
    text = rewrite.pattern.replace_all(text, rewrite.replacement);
  }
  return text;
}

// Keeps apart what NFKC would join.
const std::vector<Rewrite>& rewrites_before_nfkc() {
  static const std::vector<Rewrite> rewrites = {
      {"[⁻⁰¹²³⁴-⁹]++", "^$0"},
      {"[₀-₉]++", "_$0"},
      {"(?<=[0-9])[¼-¾⅐-⅞]", " $0"},
      {"，(?![0-9]{3}(?![0-9]))", ", "},
  };
  return rewrites;
}

// In this order.
const std::vector<Rewrite>& rewrites_after_nfkc() {
  static const std::vector<Rewrite> rewrites = {
      {"[−‐‒–]", "-"},
      {"[⁄∕]", "/"},
      {"’", "'"},
      {R"(\x{66B}|\{\.\})", "."},
      {R"(\x{66C}|(?:\\text)?\{,\}|,\\! ?)", ","},
      {R"((?<=\d)\*\*(?=\d))", "^"},
      {R"(\*\*|\\!|\\(?:left|right|displaystyle)(?![a-z]))", ""},
      {R"(\\(?:text[a-z]*+|math[a-z]++|mbox) *+\{([^{}]*+)\})", "$1"},
      {R"(\^(?:\\circ|\{\\circ\}))", "°"},
      {R"((?:\\[,;: ]|[ \t~])++)", " "},
      {R"((?i)\b(?:negative|minus) (?=\\?\p{Sc}?\d))", "-"},
      // A later dollar sign without an amount closes a formula, in which these letters are units or variables.
      {R"((?i)(\p{Sc} ?[\d.,]*\d) ?k\b(?![^$]*+\$(?![\d.]?\d)))", "$1 thousand"},
      {R"((?i)(\p{Sc} ?[\d.,]*\d) ?mm?\b(?![^$]*+\$(?![\d.]?\d)))", "$1 million"},
      {R"((?i)(\p{Sc} ?[\d.,]*\d) ?b\b(?![^$]*+\$(?![\d.]?\d)))", "$1 billion"},
      {R"((?i)(\p{Sc} ?[\d.,]*\d) ?t\b(?![^$]*+\$(?![\d.]?\d)))", "$1 trillion"},
      {R"((?<=-)\\?\p{Sc} ?)", ""},
      {R"(\\?\p{Sc}|\\[()\[\]]|\b(?:USD|EUR|GBP|Rs\.?)(?=\d))", " "},
      {R"(([={(] *+)- ++)", "$1-"},
      {R"(\\[dtc]frac)", R"(\frac)"},
      {R"((?<=[\d}])\\frac)", " $0"},
      {R"(\\frac *+(?|\{ *+(-?[\d.,]++) *+\}|(\d)) *+(?|\{ *+([\d.,]++) *+\}|(\d)))", "$1/$2"},
      {R"((?<=\d) *+(?:\\times|\\cdot|[x×*·⋅]) *+10\^(?|\{([-+]?\d++)\}|\(([-+]?\d++)\)|([-+]?\d++)))", "e$1"},
      {R"((?i)(?<=\d) ?hundreds?\b)", "e2"},
      {R"((?<=\d)(?: ?[Tt]housands?\b|[kK]\b|千(?![克米瓦卡])))", "e3"},
      {R"((?<=\d) ?[万萬])", "e4"},
      {R"((?i)(?<=\d) ?lakhs?\b)", "e5"},
      {R"((?<=\d)(?:M|(?i: ?(?:millions?|mn|mln|mio)))\b)", "e6"},
      {R"((?i)(?<=\d) ?crores?\b)", "e7"},
      {R"((?<=\d) ?[亿億])", "e8"},
      {R"((?<=\d)(?:B|(?i: ?(?:billions?|bn)))\b)", "e9"},
      {R"((?i)(?<=\d) ?(?:trillions?|tn)\b)", "e12"},
  };
  return rewrites;
}

// Returns valid UTF-8 in which "４２" is "42", "9{,}875" is "9,875", "-\$15" is "-15", "\frac{1}{2}" and "½" are "1/2", and
// "1.2 × 10³" and "1.2 thousand" are "1.2e3". Other mathematics stays recognizable as such: "2²" is "2^2", where NFKC gives "22".
std::string plain_math(std::string_view text) {
  const std::string separated = rewritten(with_ascii_digits(text), rewrites_before_nfkc());
  return rewritten(to_normal_form(NormalForm::kNfkc, separated), rewrites_after_nfkc());
}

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
