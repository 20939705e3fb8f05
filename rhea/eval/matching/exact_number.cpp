#include "rhea/eval/matching/exact_number.h"

#include "rhea/core/text.h"
#include "rhea/tokenizers/text/regex.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rhea {
namespace {

std::optional<ExactNumber> parse_decimal(std::string_view text, bool prefers_comma) {
  // The third form is India's: 12,34,567.
  static const Regex with_point(R"(^(?:\d*|[1-9]\d{0,2}([, '_])\d{3}(?:\1\d{3})*|[1-9]\d?(?:,\d\d)+,\d{3})(?:\.\d+)?$)");
  static const Regex with_comma(R"(^(?:\d+|[1-9]\d{0,2}([. '])\d{3}(?:\1\d{3})*)(?:,\d+)?$)");
  const bool fits_point = with_point.find(text, 0).has_value();
  const bool fits_comma = with_comma.find(text, 0).has_value();
  if (text.empty() || (!fits_point && !fits_comma)) {
    return std::nullopt;
  }
  ExactNumber number{.numerator = ""};
  std::ranges::copy_if(text, std::back_inserter(number.numerator), [](char c) { return c >= '0' && c <= '9'; });
  const bool has_comma = fits_comma && (prefers_comma || !fits_point);
  if (const std::size_t mark = text.find(has_comma ? ',' : '.'); mark != std::string_view::npos) {
    number.exponent = -std::ssize(text.substr(mark + 1));
  }
  if (fits_point != fits_comma) {
    number.mark = fits_point ? DecimalMark::kPoint : DecimalMark::kComma;
  } else if (text.find_first_of(".,") != std::string_view::npos) {
    number.mark = DecimalMark::kAmbiguous;
  }
  return number;
}

// "1 1/2"
std::optional<ExactNumber> parse_mixed_number(std::string_view text) {
  const std::size_t space = text.find(' ');
  const std::size_t slash = text.find('/');
  const auto whole = parse_number<std::uint32_t>(text.substr(0, space));
  const auto above = parse_number<std::uint32_t>(text.substr(space + 1, slash - space - 1));
  const auto below = parse_number<std::uint32_t>(text.substr(slash + 1));
  if (space > slash || !whole || !above || !below || *above >= *below) {
    return std::nullopt;
  }
  return ExactNumber{.numerator = std::to_string((std::uint64_t{*whole} * *below) + *above),
                     .denominator = std::to_string(*below)};
}

std::optional<ExactNumber> parse_fraction(std::string_view text, bool prefers_comma) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) {
    return parse_decimal(text, prefers_comma);
  }
  if (auto mixed = parse_mixed_number(text)) {
    return mixed;
  }
  std::optional<ExactNumber> above = parse_decimal(trimmed(text.substr(0, slash)), prefers_comma);
  const std::optional<ExactNumber> below = parse_decimal(trimmed(text.substr(slash + 1)), prefers_comma);
  if (!above || !below || trimmed(below->numerator, "0").empty()) {
    return std::nullopt;
  }
  above->denominator = below->numerator;
  above->exponent -= below->exponent;
  return above;
}

// Returns a × b × 10^exponent as digits without zeros at either end, and their exponent. Zero has no digits.
std::pair<std::string, std::int64_t> scaled_product(std::string_view a, std::string_view b, std::int64_t exponent) {
  std::vector<int> columns(a.size() + b.size());
  for (std::size_t i = 0; i < a.size(); ++i) {
    for (std::size_t j = 0; j < b.size(); ++j) {
      columns[i + j + 1] += (a[i] - '0') * (b[j] - '0');
    }
  }
  std::string digits(columns.size(), '0');
  int carry = 0;
  for (std::size_t i = columns.size(); i-- > 0;) {
    carry += columns[i];
    digits[i] = static_cast<char>('0' + (carry % 10));
    carry /= 10;
  }
  const std::size_t last = digits.find_last_not_of('0');
  if (last == std::string::npos) {
    return {};
  }
  return {std::string(trimmed(digits, "0")), exponent + static_cast<std::int64_t>(digits.size() - 1 - last)};
}

}  // namespace

std::optional<ExactNumber> parse_exact_number(std::string_view text, bool prefers_comma) {
  constexpr std::size_t kLongest = 1000;  // bounds the work for a response that repeats digits without end
  if (text.size() > kLongest || text.find_first_not_of("0123456789.,'_ /+-eE") != std::string_view::npos) {
    return std::nullopt;
  }
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative ? 1 : 0);
  const std::size_t e = text.find_first_of("eE");
  std::optional<ExactNumber> number = parse_fraction(text.substr(0, e), prefers_comma);
  const auto exponent = parse_number<std::int32_t>(e == std::string_view::npos ? "0" : trimmed(text.substr(e + 1), "+"));
  if (!number || !exponent) {
    return std::nullopt;
  }
  number->is_negative = is_negative;
  number->exponent += *exponent;
  return number;
}

bool same_value(const ExactNumber& a, const ExactNumber& b) {
  const auto left = scaled_product(a.numerator, b.denominator, a.exponent);
  const auto right = scaled_product(b.numerator, a.denominator, b.exponent);
  return left == right && (a.is_negative == b.is_negative || left.first.empty());
}

}  // namespace rhea
