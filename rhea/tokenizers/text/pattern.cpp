#include "rhea/tokenizers/text/pattern.h"

#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>

namespace rhea {
namespace {

using OnPart = std::function<void(std::string_view part, bool matches)>;

// Begins and ends with a property, so that a hyphen beside it stays a hyphen.
constexpr std::string_view kWhiteSpace = R"(\p{Z}\t-\r\x{85}\p{Z})";

// Where a stretch that begins at `at` and ends with `end` is over.
std::size_t behind(std::string_view pattern, std::size_t at, std::string_view end) {
  const std::size_t found = pattern.find(end, at);
  return found == std::string_view::npos ? pattern.size() : found + end.size();
}

// The pattern with each \s and \S written out as Unicode's White_Space, which Hugging Face's engine (Oniguruma) means. PCRE2's
// own
// \s also has U+180E, which has not been a space since Unicode 6.3: Mongolian text would be cut elsewhere. \S inside a class
// stays PCRE2's.
std::string write_out_spaces(std::string_view pattern) {
  std::string out;
  bool in_class = false;
  for (std::size_t i = 0; i < pattern.size();) {
    const std::string_view rest = pattern.substr(i);
    std::size_t used = 1;
    if (rest.starts_with("\\Q")) {
      used = behind(pattern, i, "\\E") - i;
    } else if (rest.starts_with("\\s") || (rest.starts_with("\\S") && !in_class)) {
      out += in_class ? std::string(kWhiteSpace) : fmt::format("[{}{}]", rest[1] == 'S' ? "^" : "", kWhiteSpace);
      i += 2;
      continue;
    } else if (rest[0] == '\\') {
      used = std::min<std::size_t>(2, rest.size());
    } else if (in_class && rest.starts_with("[:")) {
      used = behind(pattern, i, ":]") - i;
    } else if (in_class && rest.starts_with("&&")) {
      fail_usage("regular expression \"{}\": an intersection of classes is not supported", pattern);
    } else if (in_class) {
      in_class = rest[0] != ']';
    } else if (rest[0] == '[') {
      in_class = true;
      used += rest.substr(used).starts_with('^');
      used += rest.substr(used).starts_with(']');  // first in a class, it is itself
    }
    out += rest.substr(0, used);
    i += used;
  }
  return out;
}

// PCRE2 cannot intersect classes, as Kimi's pattern does, and its \p{Han} includes the punctuation that is used with that script.
std::string write_out_han(std::string pattern) {
  replace_all(pattern, R"([\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}&&[^\p{Han}]])", R"([^\p{Ll}\p{N}\p{P}\p{S}\p{Z}\p{C}\p{Han}])");
  replace_all(pattern, R"([\p{Ll}\p{Lm}\p{Lo}\p{M}&&[^\p{Han}]])", R"([^\p{Lu}\p{Lt}\p{N}\p{P}\p{S}\p{Z}\p{C}\p{Han}])");
  replace_all(pattern, R"(\p{Han})", R"(\p{sc:Han})");
  return pattern;
}

// find(text, from) -> std::optional<TextSpan>: the next match.
template <class Find>
void cut_at_matches(std::string_view text, const OnPart& part, const Find& find) {
  std::size_t done = 0, last_end = std::string_view::npos;
  for (std::size_t from = 0; from < text.size();) {
    const std::optional<TextSpan> match = find(text, from);
    if (!match) {
      break;
    }
    if (match->begin == match->end && match->end == last_end) {
      from += first_character(text.substr(from)).bytes.size();
      continue;
    }
    if (match->begin > done) {
      part(text.substr(done, match->begin - done), false);
    }
    part(text.substr(match->begin, match->end - match->begin), true);
    done = from = last_end = match->end;
  }
  if (done < text.size()) {
    part(text.substr(done), false);
  }
}

}  // namespace

Pattern regex_pattern(std::string_view regex) {
  return [compiled = Regex(write_out_spaces(write_out_han(std::string(regex))))](std::string_view text, const OnPart& part) {
    for_each_utf8_run(text, [&](std::string_view run, bool valid) {
      if (valid) {
        cut_at_matches(run, part, [&](std::string_view in, std::size_t from) { return compiled.find(in, from); });
      } else {
        part(run, false);
      }
    });
  };
}

Pattern string_pattern(std::string string) {
  return [string = std::move(string)](std::string_view text, const OnPart& part) {
    cut_at_matches(text, part, [&](std::string_view in, std::size_t from) {
      const std::size_t at = string.empty() ? std::string_view::npos : in.find(string, from);
      return at == std::string_view::npos ? std::nullopt : std::optional(TextSpan{at, at + string.size()});
    });
  };
}

Pattern character_pattern(bool (*matches)(std::int32_t code)) {
  return [matches](std::string_view text, const OnPart& part) {
    cut_at_matches(text, part, [&](std::string_view in, std::size_t from) -> std::optional<TextSpan> {
      while (from < in.size()) {
        const Character character = first_character(in.substr(from));
        const std::size_t end = from + character.bytes.size();
        if (matches(character.code)) {
          return TextSpan{from, end};
        }
        from = end;
      }
      return std::nullopt;
    });
  };
}

Pattern read_pattern(const JsonView& pattern) {
  if (pattern.has("String")) {
    return string_pattern(std::string(pattern["String"].string()));
  }
  if (!pattern.has("Regex")) {
    pattern.refuse("expected {{\"String\": ...}} or {{\"Regex\": ...}}");
  }
  try {
    return regex_pattern(pattern["Regex"].string());
  } catch (const Error& error) {
    pattern["Regex"].refuse("{}", error.what());
  }
}

void replace_all(std::string& text, std::string_view from, std::string_view to) {
  for (std::size_t at = 0; !from.empty() && (at = text.find(from, at)) != std::string::npos; at += to.size()) {
    text.replace(at, from.size(), to);
  }
}

std::function<void(std::string& text)> read_replace(const JsonView& stage) {
  return [pattern = read_pattern(stage["pattern"]), content = std::string(stage["content"].string())](std::string& text) {
    std::string out;
    pattern(text, [&](std::string_view part, bool matches) { out += matches ? content : part; });
    text = std::move(out);
  };
}

}  // namespace rhea
