// Values as text: what Python's str(), repr() and json.dumps() make of them.
#include "rhea/chat/jinja/value.h"
#include "rhea/tokenizers/text/unicode.h"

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

void append_json_string(std::string_view text, std::string& out) {
  constexpr std::string_view kEscaped = "\"\\\n\r\t\b\f", kLetters = "\"\\nrtbf";
  out += '"';
  for (const char c : text) {
    if (const std::size_t found = kEscaped.find(c); found != std::string_view::npos) {
      out += {'\\', kLetters[found]};
    } else if (static_cast<unsigned char>(c) < 0x20) {
      out += fmt::format("\\u{:04x}", static_cast<int>(c));
    } else {
      out += c;
    }
  }
  out += '"';
}

// Replaces every character beyond ASCII with its UTF-16 escapes.
std::string escape_non_ascii(std::string_view json) {
  std::string out;
  for_each_character(json, [&](const Character& character) {
    const std::int32_t code = character.code, offset = code - 0x10000;
    if (code < 0x7F) {
      out += character.bytes;
    } else if (offset < 0) {
      out += fmt::format("\\u{:04x}", code);
    } else {
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xD800 + (offset >> 10), 0xDC00 + (offset & 0x3FF));
    }
  });
  return out;
}

// repr(value), which stands inside a printed list.
void append_repr(const Value& value, std::string& out) {
  if (value.get_if<Markup>() != nullptr) {
    refuse("printing a result of | safe inside a list or a dictionary is not supported");
  }
  const char* between = "";
  if (value.is_string()) {
    out += python_quoted(*value.string());
  } else if (value.is_undefined()) {
    out += "Undefined";
  } else if (value.is_none()) {
    out += "None";
  } else if (const bool* truth = value.get_if<bool>()) {
    out += *truth ? "True" : "False";
  } else if (const std::int64_t* integer = value.get_if<std::int64_t>()) {
    out += std::to_string(*integer);
  } else if (const double* number = value.get_if<double>()) {
    out += number_text(*number);
  } else if (value.is_list_or_tuple()) {
    const bool is_tuple = value.sequence()->kind == SequenceKind::kTuple;
    out += is_tuple ? '(' : '[';
    for (const Value& item : value.sequence()->items) {
      out += std::exchange(between, ", ");
      append_repr(item, out);
    }
    out += !is_tuple ? "]" : value.sequence()->items.size() == 1 ? ",)" : ")";
  } else if (const Dictionary* dictionary = value.dictionary()) {
    out += '{';
    for (const auto& [key, item] : dictionary->items) {
      out += std::exchange(between, ", ") + python_quoted(key) + ": ";
      append_repr(item, out);
    }
    out += '}';
  } else {
    refuse("printing a {} is not supported; turn a generator or a view into a list with | list", value.kind());
  }
}

class JsonWriter {
 public:
  explicit JsonWriter(const JsonStyle& style) : style_(style) {}

  std::string take() { return std::move(out_); }

  void write(const Value& value) {
    const double* number = value.get_if<double>();
    if (value.get_if<Markup>() == nullptr && value.is_string()) {
      write_string(*value.string());
    } else if (value.is_none()) {
      out_ += "null";
    } else if (const bool* truth = value.get_if<bool>()) {
      out_ += *truth ? "true" : "false";
    } else if (value.get_if<std::int64_t>() != nullptr || (number != nullptr && std::isfinite(*number))) {
      append_repr(value, out_);
    } else if (number != nullptr) {
      out_ += std::isnan(*number) ? "NaN" : *number > 0 ? "Infinity" : "-Infinity";
    } else if (value.is_list_or_tuple()) {
      write_items('[', ']', value.sequence()->items, [&](const Value& item) { write(item); });
    } else if (const Dictionary* dictionary = value.dictionary()) {
      write_dictionary(dictionary->items);
    } else {
      refuse("a {} cannot be written as JSON", value.kind());
    }
  }

 private:
  void write_string(std::string_view text) {
    std::string json;
    append_json_string(text, json);
    out_ += style_.ensure_ascii ? escape_non_ascii(json) : json;
  }

  void write_dictionary(std::vector<std::pair<std::string, Value>> items) {
    if (style_.sort_keys) {  // code points sort as their UTF-8 does
      std::sort(items.begin(), items.end(), [](const auto& left, const auto& right) { return left.first < right.first; });
    }
    write_items('{', '}', items, [&](const auto& item) {
      write_string(item.first);
      out_ += style_.key_separator;
      write(item.second);
    });
  }

  template <class List, class Each>
  void write_items(char open, char close, const List& items, const Each& each) {
    out_ += open;
    ++level_;
    bool is_first = true;
    for (const auto& item : items) {
      out_ += is_first ? "" : style_.item_separator;
      is_first = false;
      begin_line();
      each(item);
    }
    --level_;
    if (!items.empty()) {
      begin_line();
    }
    out_ += close;
  }

  void begin_line() {
    if (style_.indent) {
      out_ += '\n';
      for (std::size_t i = 0; i < *style_.indent * level_; ++i) {
        out_ += style_.indent_unit;
      }
    }
  }

  const JsonStyle& style_;
  std::string out_;
  std::size_t level_ = 0;
};

}  // namespace

std::string to_text(const Value& value) {
  std::string text = value.is_string() ? *value.string() : "";
  if (!value.is_string() && !value.is_undefined()) {
    append_repr(value, text);
  }
  return text;
}

std::string to_json(const Value& value, const JsonStyle& style) {
  JsonWriter writer(style);
  writer.write(value);
  return writer.take();
}

}  // namespace rhea::jinja
