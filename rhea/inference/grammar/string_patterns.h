// Turns JSON Schema's "pattern" and "format" into regular expressions that a whole string must match, in printable ASCII.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rhea {

// Allows any text beyond an end that has no anchor. Throws UsageError that begins with `place`.
std::string full_match_pattern(std::string_view pattern, const std::string& place);

// Leaves out spellings that validators reject, such as February 30. Returns nothing for an unknown format.
std::optional<std::string> format_pattern(std::string_view format);

// pydantic's HttpUrl is a "uri" with this "maxLength". Its schema does not tell the scheme in any other way.
inline constexpr int kHttpUrlLength = 2083;
// Matches no longer string.
std::string http_url_pattern();

struct BoundedPattern {
  std::string pattern;
  std::int64_t min_length = 0;
  std::int64_t max_length = 0;
};

// Splits the full_match_pattern() of one repeated class, such as ^.{1,500}$, into an unbounded pattern and lengths. XGrammar
// would count such a bound itself, and then allow no character that JSON escapes.
std::optional<BoundedPattern> split_large_bound(std::string_view pattern);

}  // namespace rhea
