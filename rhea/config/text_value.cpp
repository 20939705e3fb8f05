#include "rhea/config/text_value.h"

#include "rhea/core/text.h"
#include "rhea/core/utf8.h"

#include <fmt/format.h>

#include <optional>

#include <unistd.h>

namespace rhea {
namespace {

template <class T>
std::optional<T> parse_signed(std::string_view text) {
  return parse_number<T>(text.starts_with('+') && !text.starts_with("+-") ? text.substr(1) : text);
}

// a,b or [a, b]. Quotes around an element protect its commas.
std::vector<std::string> split_list(std::string_view text) {
  text = trimmed(text);
  if (text.starts_with('[') && text.ends_with(']')) {
    text = trimmed(text.substr(1, text.size() - 2));
  }
  std::vector<std::string> list;
  while (!text.empty()) {
    const bool has_quote = text.front() == '"' || text.front() == '\'';
    const auto closing = has_quote ? text.find(text.front(), 1) : std::string_view::npos;
    const auto comma = text.find(',', closing == std::string_view::npos ? 0 : closing);
    const std::string_view element = trimmed(text.substr(0, comma));
    list.emplace_back(has_quote && closing + 1 == element.size() ? element.substr(1, element.size() - 2) : element);
    text = comma == std::string_view::npos ? "" : trimmed(text.substr(comma + 1));
  }
  return list;
}

template <class T>
std::string toml_of(const T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    return quote_toml(value);
  } else if constexpr (std::is_same_v<T, double>) {
    const std::string shortest = fmt::format("{}", value);  // that reads back to the same double
    return shortest.find_first_of(".eni") == std::string::npos ? shortest + ".0" : shortest;
  } else {
    return fmt::format("{}", value);
  }
}

template <class T>
std::string toml_of(const std::vector<T>& list) {
  std::string text;
  for (const T& element : list) {
    text += (text.empty() ? "" : ", ") + toml_of(element);
  }
  return "[" + text + "]";
}

}  // namespace

Value value_from_text(std::string_view text, const Field& field) {
  const auto read = [&]<class T>(const T* /*field*/) -> Value {
    if constexpr (std::is_same_v<T, bool>) {
      if (text == "true" || text == "True" || text == "false" || text == "False") {
        return text.front() == 't' || text.front() == 'T';
      }
    } else if constexpr (std::is_arithmetic_v<T>) {
      if (const auto exact = parse_signed<T>(text)) {
        return *exact;
      }
      if (const auto number = parse_signed<double>(text)) {  // 1e3 for an integer
        return *number;
      }
    } else if constexpr (!std::is_same_v<T, std::string>) {
      const bool is_one_path = text.find(',') != std::string_view::npos && ::access(std::string(text).c_str(), F_OK) == 0;
      return list_from_texts(is_one_path ? std::vector{std::string(text)} : split_list(text), field);
    }
    return std::string(text);
  };
  return std::visit(read, field);
}

Value list_from_texts(std::vector<std::string> elements, const Field& field) {
  if (!std::holds_alternative<std::vector<double>*>(field)) {
    return elements;
  }
  std::vector<double> numbers;
  for (const std::string& element : elements) {
    const auto number = parse_signed<double>(element);
    if (!number) {
      return elements;
    }
    numbers.push_back(*number);
  }
  return numbers;
}

bool is_plain_text(std::string_view text) {
  return text.find('\0') == std::string_view::npos && valid_utf8_prefix(text) == text.size();
}

std::string quote_toml(std::string_view text) {
  constexpr std::string_view kEscaped = "\"\\\n\t\r", kLetters = "\"\\ntr";
  std::string quoted = "\"";
  for (const char c : text) {
    if (const auto i = kEscaped.find(c); i != std::string_view::npos) {
      quoted += {'\\', kLetters[i]};
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      quoted += fmt::format("\\u{:04X}", static_cast<unsigned char>(c));
    } else {
      quoted += c;
    }
  }
  return quoted + "\"";
}

std::string to_toml(const Field& field) {
  return std::visit([](const auto* value) { return toml_of(*value); }, field);
}

std::string to_toml(const Value& value) {
  return std::visit([](const auto& held) { return toml_of(held); }, value);
}

}  // namespace rhea
