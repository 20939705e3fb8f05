// A compiled PCRE2 expression over UTF-8 with Unicode properties (\p{L}, \s, (?i:) mean the Unicode ones).
//
// Compiled once, with the JIT where the machine allows it (about 150 MB/s on the Llama 3 pattern, without it 25).
// Immutable: any thread may match.
#pragma once

#include "rhea/tokenizers/text_span.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// How GPT-2, Llama 3, Qwen 2 and GPT-4o cut text into words, and with them most byte-level tokenizers.
inline constexpr std::string_view kGpt2Pattern = R"('s|'t|'re|'ve|'m|'ll|'d| ?\p{L}+| ?\p{N}+| ?[^\s\p{L}\p{N}]+|\s+(?!\S)|\s+)";
inline constexpr std::string_view kLlama3Pattern =
    R"((?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+)";
inline constexpr std::string_view kO200kPattern =
    R"([^\r\n\p{L}\p{N}]?[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]*[\p{Ll}\p{Lm}\p{Lo}\p{M}]+(?i:'s|'t|'re|'ve|'m|'ll|'d)?|)"
    R"([^\r\n\p{L}\p{N}]?[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]+[\p{Ll}\p{Lm}\p{Lo}\p{M}]*(?i:'s|'t|'re|'ve|'m|'ll|'d)?|)"
    R"(\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n/]*|\s*[\r\n]+|\s+(?!\S)|\s+)";
inline constexpr std::string_view kQwenPattern =
    R"((?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+)";

class Regex {
 public:
  enum class Lines { kWhole, kMultiline };  // where ^ and $ match

  // Throws UsageError with PCRE2's reason and the place in the pattern.
  explicit Regex(std::string pattern, Lines lines = Lines::kWhole);

  // The first match that begins at or after `from`. `text` must be valid UTF-8 (utf8.h) and `from` the start of a
  // character. An empty match at `from` counts. Throws Error if the pattern needs more than its share of work.
  std::optional<TextSpan> find(std::string_view text, std::size_t from) const;

  // Returns, for each match, its first non-empty capture group; the full match if the pattern has no groups. Needs valid UTF-8.
  std::vector<std::string> capture_all(std::string_view text) const;
  // Replaces every match. $1 in the replacement stands for the first capture group. Needs valid UTF-8.
  std::string replace_all(std::string_view text, std::string_view replacement) const;

 private:
  std::string pattern_;
  std::shared_ptr<const void> code_;  // pcre2_code
};

}  // namespace rhea
