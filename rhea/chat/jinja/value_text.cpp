// Values as text: what Python's str(), repr() and json.dumps() make of them.
#include "rhea/chat/jinja/value.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

namespace rhea::jinja {
namespace {

// The shortest digits that give the number back, as Python has them.
std::string number_text(double value) {
  const std::string text = std::isnan(value) ? "nan" : fmt::format("{}", value);
  return text.find_first_of(".en") == std::string::npos ? text + ".0" : text;  // "1e+16", "inf" and "nan" stay
}

std::string python_quoted(std::string_view text) {
  const bool has_single = text.find('\'') != std::string_view::npos;
  const char quote = has_single && text.find('"') == std::string_view::npos ? '"' : '\'';
  std::string out(1, quote);
  for_each_character(text, [&](const Character& character) {
    constexpr std::string_view kEscaped = "\n\r\t\\", kLetters = "nrt\\";
    const std::int32_t code = character.code;
    if (const std::size_t found = kEscaped.find(character.bytes); found != std::string_view::npos) {
      out += {'\\', kLetters[found]};
    } else if (code == quote) {
      out += {'\\', quote};
    } else if (is_printable(code)) {
      out += character.bytes;
    } else {
      out += code < 0x100     ? fmt::format("\\x{:02x}", code)
             : code < 0x10000 ? fmt::format("\\u{:04x}", code)
                              : fmt::format("\\U{:08x}", code);
    }
  });
  return out + quote;
}

// Replaces every character beyond ASCII with its UTF-16 escapes if `ensure_ascii`.
std::string json_quoted(std::string_view text, bool ensure_ascii) {
  constexpr std::string_view kEscaped = "\"\\\n\r\t\b\f", kLetters = "\"\\nrtbf";
  std::string out = "\"";
  for_each_character(text, [&](const Character& character) {
    const std::int32_t code = character.code, offset = code - 0x10000;
    if (const std::size_t found = kEscaped.find(character.bytes.front()); found != std::string_view::npos) {
      out += {'\\', kLetters[found]};
    } else if (code < 0 || (code >= 0x20 && (code < 0x7F || !ensure_ascii))) {
      out += character.bytes;
    } else if (offset < 0) {
      out += fmt::format("\\u{:04x}", code);
    } else {
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xD800 + (offset >> 10), 0xDC00 + (offset & 0x3FF));
    }
  });
  return out + '"';
}

// repr(value), which stands inside a printed list.
std::string python_repr(const Value& value) {
  if (value.get_if<Markup>() != nullptr) {
    refuse("printing a result of | safe inside a list or a dictionary is not supported");
  }
  if (value.is_string()) {
    return python_quoted(*value.string());
  }
  return value.is_undefined() ? "Undefined" : to_text(value);
}

// `line` is the line break and the indentation of the value's own line, or empty.
std::string json_of(const Value& value, const JsonStyle& style, const std::string& line) {
  if (value.get_if<Markup>() == nullptr && value.is_string()) {
    return json_quoted(*value.string(), style.ensure_ascii);
  }
  if (value.is_none() || to_number(value)) {
    static const std::map<std::string, std::string> words = {{"None", "null"}, {"True", "true"},    {"False", "false"},
                                                             {"nan", "NaN"},   {"inf", "Infinity"}, {"-inf", "-Infinity"}};
    const std::string text = to_text(value);
    return words.contains(text) ? words.at(text) : text;
  }
  const std::string inner = line + style.indent.value_or("");
  std::vector<std::string> items;
  if (value.is_list_or_tuple()) {
    for (const Value& item : value.sequence()->items) {
      items.push_back(inner + json_of(item, style, inner));
    }
    return fmt::format("[{}{}]", fmt::join(items, style.item_separator), items.empty() ? "" : line);
  }
  if (value.dictionary() == nullptr) {
    refuse("a {} cannot be written as JSON", value.kind());
  }
  auto members = value.dictionary()->items;
  if (style.sort_keys) {  // code points sort as their UTF-8 does
    std::ranges::sort(members, {}, &std::pair<std::string, Value>::first);
  }
  for (const auto& [key, item] : members) {
    const std::string name = json_quoted(to_text(Dictionary::given_key(key)), style.ensure_ascii);
    items.push_back(fmt::format("{}{}{}{}", inner, name, style.key_separator, json_of(item, style, inner)));
  }
  return fmt::format("{{{}{}}}", fmt::join(items, style.item_separator), items.empty() ? "" : line);
}

}  // namespace

std::string to_text(const Value& value) {
  if (value.is_string() || value.is_undefined()) {
    return value.is_string() ? *value.string() : "";
  }
  if (value.is_none()) {
    return "None";
  }
  if (const bool* truth = value.get_if<bool>()) {
    return *truth ? "True" : "False";
  }
  if (const auto number = to_number(value)) {
    return to_integer(value) ? std::to_string(*to_integer(value)) : number_text(*number);
  }
  std::vector<std::string> items;
  if (const Dictionary* dictionary = value.dictionary()) {
    for (const auto& [key, item] : dictionary->items) {
      items.push_back(python_repr(Dictionary::given_key(key)) + ": " + python_repr(item));
    }
    return fmt::format("{{{}}}", fmt::join(items, ", "));
  }
  if (!value.is_list_or_tuple()) {
    refuse("printing a {} is not supported; turn a generator or a view into a list with | list", value.kind());
  }
  std::ranges::transform(value.sequence()->items, std::back_inserter(items), python_repr);
  return value.kind() == "list" ? fmt::format("[{}]", fmt::join(items, ", "))
                                : fmt::format("({}{})", fmt::join(items, ", "), items.size() == 1 ? "," : "");
}

std::string to_json(const Value& value, const JsonStyle& style) {
  return json_of(value, style, style.indent ? "\n" : "");
}

}  // namespace rhea::jinja
