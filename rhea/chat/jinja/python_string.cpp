#include "rhea/chat/jinja/python_string.h"

#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <cstring>

namespace rhea::jinja {
namespace {

bool is_in(const std::optional<std::string>& characters, const Character& character) {
  constexpr std::size_t kMost = 1024;  // they are searched for each character
  if (characters && characters->size() > kMost) {
    refuse("more than {} bytes of characters to strip", kMost);
  }
  return characters ? characters->find(character.bytes) != std::string::npos : is_python_space(character.code);
}

void append_upper_case(const Character& character, std::string& out) {
  const std::int32_t code = character.code;
  const auto between = [code](std::int32_t first, std::int32_t last) { return code >= first && code <= last; };
  // Those whose upper case is several characters, by Unicode's SpecialCasing.txt.
  const bool is_special = code == 0xDF || code == 0x149 || code == 0x1F0 || code == 0x390 || code == 0x3B0 || code == 0x587 ||
                          between(0x1E96, 0x1E9A) || between(0x1F50, 0x1F57) || between(0x1F80, 0x1FFC) ||
                          between(0xFB00, 0xFB17);
  if (is_special) {
    refuse("the upper case of {} is not supported", character.bytes);
  }
  rhea::append_upper_case(code, out);
}

void append_lower_case(const Character& character, std::string& out) {
  constexpr std::int32_t kSigma = 0x3A3;  // at a word's end it becomes another letter
  if (character.code == kSigma) {
    refuse("the lower case of {} is not supported", character.bytes);
  }
  rhea::append_lower_case(character.code, out);
}

// Rejects the few letters with a title case of their own (ǅ).
void append_title_case(const Character& character, std::string& out) {
  const bool has_own_title_case = character.code >= 0x1C4 && character.code <= 0x1CC;
  if (has_own_title_case || (character.code >= 0x1F1 && character.code <= 0x1F3)) {
    refuse("the title case of {} is not supported", character.bytes);
  }
  append_upper_case(character, out);
}

bool is_line_end(std::int32_t code) {
  return (code >= '\n' && code <= '\r') || (code >= 0x1C && code <= 0x1E) || code == 0x85 || code == 0x2028 || code == 0x2029;
}

// Where the first run of white space begins, or the text ends.
std::size_t find_space(std::string_view text) {
  std::size_t end = 0;
  while (end < text.size()) {
    const Character character = first_character(text.substr(end));
    if (is_python_space(character.code)) {
      break;
    }
    end += character.bytes.size();
  }
  return end;
}

}  // namespace

bool is_python_space(std::int32_t code) {
  return is_white_space(code) || (code >= 0x1C && code <= 0x1F);
}

std::string_view strip_left(std::string_view text, const std::optional<std::string>& characters) {
  while (!text.empty() && is_in(characters, first_character(text))) {
    text.remove_prefix(first_character(text).bytes.size());
  }
  return text;
}

std::string_view strip_right(std::string_view text, const std::optional<std::string>& characters) {
  while (!text.empty() && is_in(characters, last_character(text))) {
    text.remove_suffix(last_character(text).bytes.size());
  }
  return text;
}

std::string_view strip(std::string_view text, const std::optional<std::string>& characters) {
  return strip_right(strip_left(text, characters), characters);
}

std::string to_upper(std::string_view text) {
  std::string upper;
  for_each_character(text, [&](const Character& character) { append_upper_case(character, upper); });
  return upper;
}

std::string to_lower(std::string_view text) {
  std::string lower;
  for_each_character(text, [&](const Character& character) { append_lower_case(character, lower); });
  return lower;
}

std::string capitalize(std::string_view text) {
  std::string capital;
  for_each_character(text, [&](const Character& character) {
    capital.empty() ? append_title_case(character, capital) : append_lower_case(character, capital);
  });
  return capital;
}

std::string title(std::string_view text, bool of_letters) {
  std::string titled;
  bool in_word = false;
  for_each_character(text, [&](const Character& character) {
    const auto append = in_word ? append_lower_case : of_letters ? append_title_case : append_upper_case;
    append(character, titled);
    in_word = of_letters
                  ? is_cased(character.code)
                  : !is_python_space(character.code) && std::string_view("-({[<").find(character.bytes) == std::string_view::npos;
  });
  return titled;
}

std::vector<Value> split(Run& run, std::string_view text, const std::optional<std::string>& separator, std::int64_t at_most) {
  if (separator && separator->empty()) {
    refuse("split: the separator is empty");
  }
  std::vector<Value> parts;
  if (!separator) {
    text = strip_left(text, {});
  }
  while (std::ssize(parts) != at_most && (separator || !text.empty())) {
    const std::size_t end = separator ? find_bytes(text, *separator) : find_space(text);
    if (end == std::string_view::npos) {
      break;
    }
    run.work(kBytesOfSmallString + end);
    parts.emplace_back(text.substr(0, end));
    text = separator ? text.substr(end + separator->size()) : strip_left(text.substr(end), {});
  }
  if (separator || !text.empty()) {
    parts.emplace_back(text);
  }
  return parts;
}

std::vector<Value> rsplit(Run& run, std::string_view text, const std::optional<std::string>& separator, std::int64_t at_most) {
  run.work(separator ? separator->size() : 0);
  const auto reversed_separator = separator ? std::optional(reverse_characters(*separator)) : std::nullopt;
  std::vector<Value> parts = split(run, reverse_characters(text), reversed_separator, at_most);
  std::reverse(parts.begin(), parts.end());
  for (Value& part : parts) {
    part = reverse_characters(*part.string());
  }
  return parts;
}

std::vector<Value> split_lines(Run& run, std::string_view text, bool keep_ends) {
  std::vector<Value> lines;
  for (std::size_t end = 0; end < text.size();) {
    const Character character = first_character(text.substr(end));
    const std::size_t next = end + (text.substr(end).starts_with("\r\n") ? 2 : character.bytes.size());
    if (!is_line_end(character.code)) {
      end = next;
      continue;
    }
    run.work(kBytesOfSmallString);
    lines.emplace_back(text.substr(0, keep_ends ? next : end));
    text.remove_prefix(next);
    end = 0;
  }
  if (!text.empty()) {
    lines.emplace_back(text);
  }
  return lines;
}

std::string replace(Run& run, std::string_view text, std::string_view old, std::string_view by, std::int64_t at_most) {
  std::string out;
  for (std::int64_t done = 0; done != at_most; ++done) {
    std::size_t at = find_bytes(text, old);
    if (old.empty() && done > 0) {  // the empty string matches once after each character
      at = text.empty() ? std::string_view::npos : first_character(text).bytes.size();
    }
    if (at == std::string_view::npos) {
      break;
    }
    run.work(at + by.size() + 1);
    out.append(text.substr(0, at)).append(by);
    text.remove_prefix(at + old.size());
  }
  return out.append(text);
}

std::int64_t find_substring(std::string_view text, std::string_view part) {
  const std::size_t at = find_bytes(text, part);
  return at == std::string_view::npos ? -1 : static_cast<std::int64_t>(count_characters(text.substr(0, at)));
}

std::string reverse_characters(std::string_view text) {
  std::string reversed;
  for_each_character(text,
                     [&](const Character& character) { reversed.append(character.bytes.rbegin(), character.bytes.rend()); });
  std::reverse(reversed.begin(), reversed.end());
  return reversed;
}

std::size_t find_bytes(std::string_view text, std::string_view part) {
  const void* found = memmem(text.data(), text.size(), part.data(), part.size());
  return found == nullptr ? std::string_view::npos : static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

}  // namespace rhea::jinja
