// What a template can do with values: Python's operators, their attributes and methods, and the functions, filters and tests of
// chat templates.
#pragma once

#include "rhea/chat/jinja/runtime.h"

#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::jinja {

// + - * / // % ** and ~, which joins both as text. Refused for integers beyond 64 bits.
Value calculate(Run& run, std::string_view operation, const Value& left, const Value& right);

// == != < <= > >= in, "not in"
bool compare(Run& run, std::string_view operation, const Value& left, const Value& right);

// Python's left < right; refused for kinds without an order.
bool less(const Value& left, const Value& right);

// value.name, value[key] and value[start:stop:step], as Jinja's sandbox has them: undefined where there is nothing of that name.
Value attribute(const Value& value, std::string_view name);
Value item(Run& run, const Value& value, const Value& key);
Value slice(Run& run, const Value& value, const std::array<Value, 3>& bounds);
// owner.name.append and owner.name.pop, which llama.cpp's templates use on a namespace's list. The namespace gets a new list.
Value queue_method(const Value& owner, const std::string& name, const std::string& method);

std::vector<Value> pairs_of(Run& run, const Value& dictionary);  // (key, value)

// Which argument belongs to which parameter, by Python's rules. Refused: one that is missing, unknown, given twice or too many.
class Bound {
 public:
  // The first `required` parameters must be given. "*" as the last parameter takes whatever else is given, into more(). `callee`
  // is what messages call the function.
  Bound(Run& run, std::string_view callee, std::span<const std::string_view> parameters, std::size_t required,
        Arguments arguments);

  bool has(std::size_t i) const { return values_[i].has_value(); }
  const Value& operator[](std::size_t i) const { return *values_[i]; }
  bool is_set(std::size_t i) const { return has(i) && !values_[i]->is_none(); }
  bool truth(std::size_t i) const { return has(i) && values_[i]->truth(); }
  std::optional<std::int64_t> integer(std::size_t i) const;  // none if it is absent or None
  std::string text(std::size_t i) const;                     // str() of it
  const std::string& string(std::size_t i) const;            // refused for what is not a string
  std::optional<std::string> optional_string(std::size_t i) const { return is_set(i) ? std::optional(string(i)) : std::nullopt; }
  const Arguments& more() const { return more_; }

 private:
  Run& run_;
  std::string_view callee_;
  std::vector<std::optional<Value>> values_;
  Arguments more_;
};

// A function, filter, test or method. But for functions, the first parameter is what it is applied to.
struct Builtin {
  std::string_view name;
  std::vector<std::string_view> parameters;
  std::size_t required;
  Value (*function)(Run& run, const Bound& arguments);

  Value call(Run& run, Arguments arguments) const;
};

const Builtin* find_builtin(const std::vector<Builtin>& table, std::string_view name);  // null if it is not there
const Builtin* find_function(std::string_view name);                                    // the same
const Builtin& find_filter(std::string_view name);                                      // refused if there is none
const Builtin& find_test(std::string_view name);                                        // the same
const std::vector<Builtin>& all_filters();

Value apply_filter(Run& run, const Builtin& filter, Arguments arguments);

}  // namespace rhea::jinja
