#include "rhea/inference/grammar/string_patterns.h"

#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <span>
#include <vector>

namespace rhea {
namespace {

constexpr std::string_view kAnyText = ".*";  // XGrammar's dot matches line breaks too
// XGrammar's \s is ASCII. A validator would not count these as \S either.
constexpr std::string_view kUnicodeSpaces = R"(\u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff)";
constexpr int kMaxGroupDepth = 64;

std::string ascii_pattern(std::string_view pattern) {
  std::string ascii;
  for_each_character(pattern, [&ascii](const Character& character) {
    const std::int32_t code = character.code;
    if (code >= ' ' && code <= '~') {
      ascii += character.bytes;
    } else {
      ascii += code > 0xFFFF ? fmt::format("\\u{{{:x}}}", code) : fmt::format("\\u{:04x}", code);
    }
  });
  return ascii;
}

// A character, an escape, a class or a group. Quantifiers count as characters.
struct RegexTerm {
  std::string text = {};
  std::vector<std::vector<RegexTerm>> alternatives = {};  // of a group
  bool has_anchor = false;
};

class RegexReader {
 public:
  explicit RegexReader(std::string_view pattern) : rest_(pattern) {}

  RegexTerm read_group(int depth) {
    if (depth > kMaxGroupDepth) {
      fail_usage("its groups are nested more than {} levels deep", kMaxGroupDepth);
    }
    RegexTerm group;
    group.alternatives.emplace_back();
    while (!rest_.empty() && rest_.front() != ')') {
      if (skip("|")) {
        group.alternatives.emplace_back();
      } else {
        group.alternatives.back().push_back(read_term(depth));
        group.has_anchor |= group.alternatives.back().back().has_anchor;
      }
    }
    if (skip(")") != (depth > 0)) {
      fail_usage("its parentheses are unbalanced");
    }
    return group;
  }

  bool skip(std::string_view text) {
    const bool is_next = rest_.starts_with(text);
    rest_.remove_prefix(is_next ? text.size() : 0);
    return is_next;
  }

 private:
  RegexTerm read_term(int depth) {
    if (skip("(")) {
      skip_group_kind();
      return read_group(depth + 1);
    }
    if (skip("^") || skip("\\A")) {
      return {.text = "^", .has_anchor = true};
    }
    if (skip("$") || skip("\\z") || skip("\\Z")) {
      return {.text = "$", .has_anchor = true};
    }
    if (skip(".")) {
      return {.text = R"([^\n\r\u2028\u2029])"};
    }
    if (skip("\\S")) {
      return {.text = fmt::format("[^{}\\s]", kUnicodeSpaces)};
    }
    return {.text = skip("[") ? read_class() : read_character()};
  }

  void skip_group_kind() {
    if (skip("?=") || skip("?!") || skip("?<=") || skip("?<!")) {
      fail_usage("it has a lookahead or lookbehind");
    }
    if (skip("?<") || skip("?P<")) {
      while (!skip(">")) {
        read_character();
      }
    } else if (!skip("?:") && skip("?")) {
      fail_usage("it has flags other than a leading (?i)");
    }
  }

  std::string read_class() {
    const bool is_negated = skip("^");
    std::string text = is_negated ? "[^" : "[";
    while (!skip("]")) {
      if (rest_.starts_with("[:") && rest_.find(":]", 2) + 1 == rest_.find(']')) {  // the dialects disagree on its meaning
        fail_usage("it has a POSIX class. Write the characters, as in [a-zA-Z]");
      }
      if (is_negated && rest_.starts_with("\\s")) {
        text += kUnicodeSpaces;
      }
      text += read_character();
    }
    return text + "]";
  }

  std::string read_character() {
    const std::size_t size = rest_.starts_with('\\') ? 2 : 1;
    if (rest_.size() < size) {
      fail_usage("it is incomplete");
    }
    std::string text(rest_.substr(0, size));
    rest_.remove_prefix(size);
    return text;
  }

  std::string_view rest_;
};

// What lies beyond one end of a part of a pattern.
enum class Beyond : std::uint8_t { kFreeText, kAnchor, kTerm };

std::string write_regex_term(const RegexTerm& term, Beyond before, Beyond after);

std::string write_regex_sequence(std::span<const RegexTerm> terms, Beyond before, Beyond after) {
  while (!terms.empty() && terms.front().text == "^" && before != Beyond::kTerm) {
    terms = terms.subspan(1);
    before = Beyond::kAnchor;
  }
  while (!terms.empty() && terms.back().text == "$" && after != Beyond::kTerm) {
    terms = terms.first(terms.size() - 1);
    after = Beyond::kAnchor;
  }
  if (terms.empty()) {
    return write_regex_term({}, before, after);
  }
  std::string text;
  for (const RegexTerm& term : terms) {
    text +=
        write_regex_term(term, &term == &terms.front() ? before : Beyond::kTerm, &term == &terms.back() ? after : Beyond::kTerm);
  }
  return text;
}

std::string write_regex_group(const RegexTerm& group, Beyond before, Beyond after) {
  std::vector<std::string> alternatives;
  alternatives.reserve(group.alternatives.size());
  for (const std::vector<RegexTerm>& terms : group.alternatives) {
    alternatives.push_back(write_regex_sequence(terms, before, after));
  }
  return fmt::format("({})", fmt::join(alternatives, "|"));
}

std::string write_regex_term(const RegexTerm& term, Beyond before, Beyond after) {
  if (term.has_anchor && term.alternatives.empty()) {
    fail_usage("it has a {} in its middle", term.text);
  }
  if (term.has_anchor) {
    return write_regex_group(term, before, after);
  }
  const std::string text = term.alternatives.empty() ? term.text : write_regex_group(term, Beyond::kTerm, Beyond::kTerm);
  return fmt::format("{}{}{}", before == Beyond::kFreeText ? kAnyText : "", text, after == Beyond::kFreeText ? kAnyText : "");
}

constexpr std::string_view kIpv4Pattern = R"(((1\d\d|2[0-4]\d|25[0-5]|[1-9]?\d)\.){3}(1\d\d|2[0-4]\d|25[0-5]|[1-9]?\d))";
constexpr std::string_view kPortPattern = R"((:([1-5]?\d{1,4}|6[0-4]\d{3}|65[0-4]\d\d|655[0-2]\d|6553[0-5]))?)";
constexpr std::string_view kUrlCharacter = R"([\w.~!$&'()*+,;=:@/?#%\-])";

std::string date_pattern() {
  const std::string multiple_of_4 = "(0[48]|[2468][048]|[13579][26])";
  const std::string year = R"(([1-9]\d\d\d|0[1-9]\d\d|00[1-9]\d|000[1-9]))";
  const std::string day = R"(((0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31))";
  return fmt::format(R"(({0}-{1}|(\d\d{2}|{2}00)-02-29))", year, day, multiple_of_4);
}

// The numbers are bounded so that the sum fits Python's timedelta.
std::string duration_pattern() {
  const std::string time = fmt::format("T({0}H({0}M)?({1})?|{0}M({1})?|{1})", R"(\d{1,5})", R"(\d{1,8}S)");
  return fmt::format("P({0}W|({0}Y({0}M)?({0}D)?|{0}M({0}D)?|{0}D)({1})?|{1})", R"(\d{1,5})", time);
}

std::string ipv6_pattern() {
  constexpr int kGroups = 8;
  const auto groups = [](int least, int most) {
    return fmt::format("({0}(:{0}){{{1},{2}}})", "[0-9a-fA-F]{1,4}", least - 1, most - 1);
  };
  std::string pattern =
      fmt::format("{0}|{1}::|::{1}?|::ffff:{2}", groups(kGroups, kGroups), groups(1, kGroups - 1), kIpv4Pattern);
  for (int before = 1; before < kGroups - 1; ++before) {
    pattern += fmt::format("|{}::{}", groups(before, before), groups(1, kGroups - 1 - before));
  }
  return pattern;
}

std::string uuid_pattern(std::string_view version, std::string_view variant) {
  return fmt::format("{0}{{8}}-{0}{{4}}-{1}{0}{{3}}-{2}{0}{{3}}-{0}{{12}}", "[0-9a-fA-F]", version, variant);
}

std::map<std::string_view, std::string> format_patterns() {
  const std::string time = R"(([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,9})?(Z|[+\-]([01]\d|2[0-3]):[0-5]\d))";
  const std::string label = "[a-zA-Z0-9](-*[a-zA-Z0-9])*";
  const std::string host = fmt::format(R"((({}\.)*[a-zA-Z](-*[a-zA-Z0-9])*|{}))", label, kIpv4Pattern);
  const std::string url = fmt::format(R"([a-z][a-z0-9+]*://([\w.:\-]+@)?{}{}([/?#]{}*)?)", host, kPortPattern, kUrlCharacter);
  return {{"date", date_pattern()},
          {"time", time},
          {"date-time", date_pattern() + "T" + time},
          {"duration", duration_pattern()},
          {"email", fmt::format(R"({0}(\.{0})*@({1}\.)+[a-zA-Z][a-zA-Z]+)", R"([\w'+%=&\-]+)", label)},
          {"hostname", fmt::format(R"({0}(\.{0})*)", label)},
          {"ipv4", std::string(kIpv4Pattern)},
          {"ipv6", ipv6_pattern()},
          {"ipvanyaddress", fmt::format("{}|{}", kIpv4Pattern, ipv6_pattern())},
          {"uuid", uuid_pattern("[0-9a-fA-F]", "[0-9a-fA-F]")},
          {"uuid4", uuid_pattern("4", "[89abAB]")},
          {"uri", fmt::format(R"({}|((mailto|urn|tel|data|doi|geo):|file:///)[\w+]{}*)", url, kUrlCharacter)}};
}

}  // namespace

std::string full_match_pattern(std::string_view pattern, const std::string& place) {
  const std::string ascii = ascii_pattern(pattern);
  RegexReader reader(ascii);
  const std::string flags = reader.skip("(?i)") ? "(?i)" : "";
  try {
    return flags + write_regex_term(reader.read_group(0), Beyond::kFreeText, Beyond::kFreeText);
  } catch (const UsageError& error) {
    fail_usage(R"({}: the "pattern" is not supported: {})", place, error.what());
  }
}

std::optional<BoundedPattern> split_large_bound(std::string_view pattern) {
  constexpr int kMaxUnrolled = 128;
  constexpr int kMaxCounted = 4096;
  const std::size_t brace = pattern.rfind("]{");
  if (!pattern.starts_with("([") || !pattern.ends_with("})") || brace != pattern.find(']')) {
    return std::nullopt;
  }
  const std::string_view bounds = pattern.substr(brace + 2, pattern.size() - brace - 4);
  const std::size_t comma = bounds.find(',');
  const auto least = parse_number<int>(bounds.substr(0, comma));
  const auto most = parse_number<int>(bounds.substr(comma + 1));
  if (!least || !most || *most <= kMaxUnrolled || *most > kMaxCounted) {
    return std::nullopt;
  }
  return BoundedPattern{.pattern = fmt::format("{}]*)", pattern.substr(0, brace)), .min_length = *least, .max_length = *most};
}

std::optional<std::string> format_pattern(std::string_view format) {
  static const std::map<std::string_view, std::string> patterns = format_patterns();
  const auto found = patterns.find(format);
  return found == patterns.end() ? std::nullopt : std::optional(found->second);
}

std::string http_url_pattern() {
  const std::string host = fmt::format(R"(([a-zA-Z0-9]{0}\.){{0,6}}[a-zA-Z]{0})", R"([a-zA-Z0-9\-]{0,62})");
  return fmt::format("https?://({}|{}){}([/?#]{}{{0,1600}})?", host, kIpv4Pattern, kPortPattern, kUrlCharacter);
}

}  // namespace rhea
