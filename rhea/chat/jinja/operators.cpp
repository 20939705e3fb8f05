// Python's operators on values.
#include "rhea/chat/jinja/builtins.h"
#include "rhea/chat/jinja/python_string.h"

#include <algorithm>
#include <cmath>

namespace rhea::jinja {
namespace {

double floor_remainder(double left, double right) {
  const double remainder = std::fmod(left, right);
  return remainder != 0 && (remainder < 0) != (right < 0) ? remainder + right : remainder;
}

Value calculate_floats(std::string_view operation, double left, double right) {
  if (operation == "+") {
    return left + right;
  }
  if (operation == "-") {
    return left - right;
  }
  if (operation == "*") {
    return left * right;
  }
  if (operation == "**") {
    if (left < 0 && right != std::floor(right)) {
      refuse("{} ** {} is not a real number", left, right);
    }
    if (left == 0 && right < 0) {
      refuse("division by zero");
    }
    return std::pow(left, right);
  }
  if (right == 0) {
    refuse("division by zero");
  }
  if (operation == "/") {
    return left / right;
  }
  const double remainder = floor_remainder(left, right);
  return operation == "%" ? remainder : std::round((left - remainder) / right);
}

Value integer_power(std::int64_t base, std::int64_t exponent) {
  if (exponent < 0) {
    return calculate_floats("**", static_cast<double>(base), static_cast<double>(exponent));
  }
  if (base >= -1 && base <= 1) {
    return exponent == 0 || (base == -1 && exponent % 2 == 0) ? 1 : base;
  }
  std::int64_t result = 1;
  for (std::int64_t i = 0; i < exponent; ++i) {
    if (__builtin_mul_overflow(result, base, &result)) {
      refuse("{} ** {} is too large for a 64-bit integer", base, exponent);
    }
  }
  return result;
}

Value calculate_integers(std::string_view operation, std::int64_t left, std::int64_t right) {
  std::int64_t result = 0;
  bool overflows = false;
  if (operation == "+") {
    overflows = __builtin_add_overflow(left, right, &result);
  } else if (operation == "-") {
    overflows = __builtin_sub_overflow(left, right, &result);
  } else if (operation == "*") {
    overflows = __builtin_mul_overflow(left, right, &result);
  } else if (operation == "**") {
    return integer_power(left, right);
  } else if (right == 0) {
    refuse("division by zero");
  } else if (right == -1) {  // the one quotient that may not fit
    overflows = operation == "//" && __builtin_sub_overflow(std::int64_t{0}, left, &result);
  } else {  // rounded towards minus infinity, the remainder with the sign of the divisor
    const std::int64_t quotient = left / right - (left % right != 0 && (left < 0) != (right < 0) ? 1 : 0);
    result = operation == "//" ? quotient : left - quotient * right;
  }
  if (overflows) {
    refuse("{} {} {} is too large for a 64-bit integer", left, operation, right);
  }
  return result;
}

// Returns a string as it is added to a result of | safe.
std::string as_markup(const Value& value) {
  constexpr std::array<std::string_view, 5> kEntities = {"&amp;", "&lt;", "&gt;", "&#39;", "&#34;"};
  const std::string_view escaped = value.kind() == "str" ? "&<>'\"" : "";
  std::string text;
  for (const char& character : *value.string()) {
    const std::size_t found = escaped.find(character);
    text += found == std::string_view::npos ? std::string_view(&character, 1) : kEntities.at(found);
  }
  return text;
}

Value add_sequences(Run& run, const Sequence& left, const Sequence& right) {
  run.work((left.items.size() + right.items.size()) * sizeof(Value));
  std::vector<Value> items = left.items;
  items.insert(items.end(), right.items.begin(), right.items.end());
  return Value::sequence(left.kind, std::move(items));
}

// A string or a list, several times over.
Value repeat(Run& run, const Value& value, std::int64_t times) {
  constexpr std::size_t kRound = 16;  // what one costs at least
  std::string text;
  std::vector<Value> items;
  for (std::int64_t i = 0; i < times; ++i) {
    if (value.is_string()) {
      run.work(value.weight() + kRound);
      text += *value.string();
    } else {
      run.work(value.sequence()->items.size() * sizeof(Value) + kRound);
      items.insert(items.end(), value.sequence()->items.begin(), value.sequence()->items.end());
    }
  }
  if (value.get_if<Markup>() != nullptr) {
    return Value::markup(std::move(text));
  }
  return value.is_string() ? Value(std::move(text)) : Value::sequence(value.sequence()->kind, std::move(items));
}

bool contains(Run& run, const Value& container, const Value& value) {
  if (const std::string* text = container.string()) {
    require_defined(value);
    if (!value.is_string()) {
      refuse("'in <string>' requires a string on its left, not a {}", value.kind());
    }
    return find_bytes(*text, *value.string()) != std::string_view::npos;
  }
  if (const Dictionary* dictionary = container.dictionary()) {
    return dictionary->find(Dictionary::stored_key(value)) != nullptr;
  }
  const std::vector<Value> items = run.iterate(container);
  return std::any_of(items.begin(), items.end(), [&](const Value& item) { return equal(item, value); });
}

}  // namespace

Value calculate(Run& run, std::string_view operation, const Value& left, const Value& right) {
  if (operation == "~") {
    run.work(left.weight() + right.weight());
    return to_text(left) + to_text(right);
  }
  require_defined(left);
  require_defined(right);
  const auto left_integer = to_integer(left), right_integer = to_integer(right);
  if (left_integer && right_integer && operation != "/") {
    return calculate_integers(operation, *left_integer, *right_integer);
  }
  if (const auto left_number = to_number(left), right_number = to_number(right); left_number && right_number) {
    return calculate_floats(operation, *left_number, *right_number);
  }
  if (operation == "+" && left.is_string() && right.is_string()) {
    run.work(left.weight() + right.weight());
    const bool is_plain = left.kind() == "str" && right.kind() == "str";
    return is_plain ? *left.string() + *right.string() : Value::markup(as_markup(left) + as_markup(right));
  }
  if (operation == "+" && left.is_list_or_tuple() && right.is_list_or_tuple() && left.kind() == right.kind()) {
    return add_sequences(run, *left.sequence(), *right.sequence());
  }
  if (operation == "*" && right_integer && (left.is_string() || left.is_list_or_tuple())) {
    return repeat(run, left, *right_integer);
  }
  if (operation == "*" && left_integer && (right.is_string() || right.is_list_or_tuple())) {
    return repeat(run, right, *left_integer);
  }
  refuse("{} {} {} is not supported", left.kind(), operation, right.kind());
}

bool less(const Value& left, const Value& right) {
  require_defined(left);
  require_defined(right);
  const auto left_integer = to_integer(left), right_integer = to_integer(right);
  if (left_integer && right_integer) {
    return *left_integer < *right_integer;
  }
  const auto left_number = to_number(left), right_number = to_number(right);
  if (left_number && right_number) {
    return *left_number < *right_number;
  }
  if (left.is_string() && right.is_string()) {
    return *left.string() < *right.string();  // UTF-8 sorts as its code points do
  }
  if (left.is_list_or_tuple() && left.kind() == right.kind()) {
    const std::vector<Value>&a = left.sequence()->items, &b = right.sequence()->items;
    const auto [in_a, in_b] = std::mismatch(a.begin(), a.end(), b.begin(), b.end(), equal);
    return in_b != b.end() && (in_a == a.end() || less(*in_a, *in_b));
  }
  refuse("{} < {} is not supported", left.kind(), right.kind());
}

bool compare(Run& run, std::string_view operation, const Value& left, const Value& right) {
  if (operation == "in" || operation == "not in") {
    run.work(right.weight());
    return contains(run, right, left) == (operation == "in");
  }
  run.work(std::min(left.weight(), right.weight()));
  if (operation == "==" || operation == "!=") {
    return equal(left, right) == (operation == "==");
  }
  // Not the negation of the opposite: NaN is neither below nor above.
  const bool is_less = operation.front() == '<' ? less(left, right) : less(right, left);
  return is_less || (operation.size() == 2 && equal(left, right));
}

}  // namespace rhea::jinja
