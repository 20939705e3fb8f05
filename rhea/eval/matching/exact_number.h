// Rational numbers as people write them, compared without rounding: doubles would confuse long integers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rhea {

// What a number's own digits say about its decimal mark: nothing (12), a point (1,250.5), a comma (2,5), or either (2.996).
enum class DecimalMark { kNone, kPoint, kComma, kAmbiguous };

// numerator / denominator × 10^exponent.
struct ExactNumber {
  bool is_negative = false;
  std::string numerator = "0";  // decimal digits
  std::string denominator = "1";
  std::int64_t exponent = 0;
  DecimalMark mark = DecimalMark::kNone;
};

// Parses "-1,250.5", "1.250,5", "9 875", "1.2e3", "3/4" or "1 1/2". An ambiguous number has a decimal point, unless
// `prefers_comma`. Returns nothing for other text, such as "1,2,3" or "1/0".
std::optional<ExactNumber> parse_exact_number(std::string_view text, bool prefers_comma = false);

bool same_value(const ExactNumber& a, const ExactNumber& b);

}  // namespace rhea
