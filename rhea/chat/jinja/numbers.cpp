#include "rhea/chat/jinja/numbers.h"

#include "rhea/chat/jinja/python_string.h"

#include <charconv>
#include <cmath>
#include <cstdlib>

namespace rhea::jinja {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

bool has_any_at(std::string_view text, std::size_t at, std::string_view characters) {
  return at < text.size() && characters.find(text[at]) != std::string_view::npos;
}

// Skips digits that may have single underscores between them.
std::size_t skip_digits(std::string_view text, std::size_t at, std::string_view digits = kDecimalDigits) {
  while (has_any_at(text, at, digits) || (has_any_at(text, at, "_") && has_any_at(text, at + 1, digits))) {
    ++at;
  }
  return at;
}

int literal_base(std::string_view literal) {
  if (!literal.starts_with('0')) {
    return 10;
  }
  return has_any_at(literal, 1, "xX") ? 16 : has_any_at(literal, 1, "oO") ? 8 : has_any_at(literal, 1, "bB") ? 2 : 10;
}

// Removes what Python accepts and std::from_chars does not: white space, a plus sign and underscores between digits.
std::string bare_number(std::string_view text) {
  text = strip(text, {});
  text.remove_prefix(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0);
  std::string bare;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '_' || i == 0 || !has_any_at(text, i - 1, kDecimalDigits) || !has_any_at(text, i + 1, kDecimalDigits)) {
      bare += text[i];
    }
  }
  return bare;
}

std::optional<double> read_float(const std::string& text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error == std::errc::invalid_argument || end != text.data() + text.size()) {
    return std::nullopt;
  }
  return error == std::errc() ? value : std::strtod(text.c_str(), nullptr);  // tells overflow from underflow
}

std::optional<std::int64_t> read_integer(const std::string& text, int base) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error == std::errc::invalid_argument || end != text.data() + text.size()) {
    return std::nullopt;
  }
  if (error != std::errc()) {
    refuse("{} is too large for a 64-bit integer", text);
  }
  return value;
}

}  // namespace

std::optional<double> convert_to_float(const Value& value) {
  require_defined(value);
  return value.is_string() ? read_float(bare_number(*value.string())) : to_number(value);
}

std::optional<std::int64_t> convert_to_integer(const Value& value) {
  if (const auto integer = value.is_string() ? read_integer(bare_number(*value.string()), 10) : to_integer(value)) {
    return integer;
  }
  const auto number = convert_to_float(value);
  if (!number || !std::isfinite(*number)) {
    return std::nullopt;
  }
  if (std::abs(*number) >= 0x1p63) {
    refuse("{} is too large for a 64-bit integer", *number);
  }
  return static_cast<std::int64_t>(*number);
}

std::size_t number_literal_length(std::string_view source, bool allow_float) {
  if (literal_base(source) != 10) {
    return skip_digits(source, 2, "0123456789abcdefABCDEF");
  }
  std::size_t end = skip_digits(source, 0);
  if (!allow_float) {
    return end;
  }
  if (has_any_at(source, end, ".") && has_any_at(source, end + 1, kDecimalDigits)) {
    end = skip_digits(source, end + 1);
  }
  const std::size_t exponent = end + (has_any_at(source, end + 1, "+-") ? 2 : 1);
  return has_any_at(source, end, "eE") && has_any_at(source, exponent, kDecimalDigits) ? skip_digits(source, exponent) : end;
}

Value parse_number_literal(std::string literal) {
  const int base = literal_base(literal);
  std::erase(literal, '_');
  if (base == 10 && literal.find_first_of(".eE") != std::string::npos) {
    return read_float(literal).value();
  }
  const auto value = read_integer(literal.substr(base == 10 ? 0 : 2), base);
  if (!value) {
    refuse("{} is not a valid number", literal);
  }
  if (base == 10 && literal.starts_with('0') && *value != 0) {
    refuse("a number cannot begin with 0");
  }
  return *value;
}

}  // namespace rhea::jinja
