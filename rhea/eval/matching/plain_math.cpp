#include "rhea/eval/matching/plain_math.h"

#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <array>
#include <optional>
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

}  // namespace

std::string plain_math(std::string_view text) {
  const std::string separated = rewritten(with_ascii_digits(text), rewrites_before_nfkc());
  return rewritten(to_normal_form(NormalForm::kNfkc, separated), rewrites_after_nfkc());
}

}  // namespace rhea
