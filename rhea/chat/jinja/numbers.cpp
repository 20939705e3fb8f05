#include "rhea/chat/jinja/numbers.h"

#include "rhea/chat/jinja/python_string.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text_stream.h"

#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

namespace rhea::jinja {
namespace {

// Removes what Python accepts and std::from_chars does not: white space, a plus sign and underscores between digits.
std::string bare_number(std::string_view text) {
  text = strip(text, {});
  text.remove_prefix(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0);
  static const Regex separator("(?<=[0-9])_(?=[0-9])");
  return separator.replace_all(to_valid_text(text), "");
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

Value parse_number_literal(std::string literal) {
  constexpr std::array kBases = {2, 8, 16};
  const std::size_t prefix = std::string_view("boxBOX").find(literal[1]);
  const int base = prefix == std::string_view::npos ? 10 : kBases.at(prefix % kBases.size());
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
