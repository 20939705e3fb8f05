// The functions and tests of chat templates, and how arguments find their parameters.
#include "rhea/chat/jinja/builtins.h"
#include "rhea/chat/jinja/python_string.h"

#include <algorithm>

namespace rhea::jinja {
namespace {

// Returns the entries for dict() and namespace(): those of an optional dict, then the named arguments.
std::vector<std::pair<std::string, Value>> initial_entries(Run& run, const Arguments& arguments) {
  std::vector<std::pair<std::string, Value>> entries;
  if (!arguments.positional.empty()) {
    const Dictionary* dictionary = arguments.positional.front().dictionary();
    if (dictionary == nullptr || arguments.positional.size() > 1) {
      refuse("expected one dict, or name=value");
    }
    run.work(dictionary->weight + dictionary->items.size() * kBytesOfSmallString);
    entries = dictionary->items;
  }
  entries.insert(entries.end(), arguments.named.begin(), arguments.named.end());
  return entries;
}

Value make_namespace(Run& run, const Bound& arguments) {
  auto space = run.make_namespace();
  for (const auto& [name, value] : initial_entries(run, arguments.more())) {
    space->values[name] = value;
  }
  return Value::Variant(std::move(space));
}

Value range(Run& run, const Bound& arguments) {
  const std::int64_t first = arguments.integer(0).value_or(0), step = arguments.integer(2).value_or(1);
  const std::int64_t start = arguments.has(1) ? first : 0, stop = arguments.integer(1).value_or(first);
  if (step == 0) {
    refuse("range: the step is 0");
  }
  constexpr std::size_t kMost = 100000;  // as in Jinja's sandbox
  std::vector<Value> numbers;
  for (std::int64_t i = start; step > 0 ? i < stop : i > stop;) {
    if (numbers.size() == kMost) {
      refuse("range: more than {} numbers", kMost);
    }
    numbers.emplace_back(i);
    if (__builtin_add_overflow(i, step, &i)) {
      break;
    }
  }
  run.work(numbers.size() * sizeof(Value));
  return Value::list(std::move(numbers));
}

Value strftime_now(Run& run, const Bound& arguments) {
  const std::string& format = arguments.string(0);
  std::array<char, 4096> text{};
  const std::size_t length = std::strftime(text.data(), text.size(), format.c_str(), &run.now());
  if (length == 0 && !format.empty()) {
    refuse("strftime_now: the format {:?} has no result, or one that is too long", format);
  }
  return std::string(text.data(), length);
}

template <char... operation>
Value comparison_test(Run& run, const Bound& arguments) {
  return compare(run, std::string{operation...}, arguments[0], arguments[1]);
}

bool has_case(const Bound& arguments, bool upper) {
  const std::string text = arguments.text(0);
  return text == (upper ? to_upper(text) : to_lower(text)) && to_upper(text) != to_lower(text);
}

// Only these constants have an identity that a template can rely on.
bool is_same_object(const Value& value, const Value& other) {
  if (!other.is_none() && other.get_if<bool>() == nullptr) {
    refuse("sameas is supported only with true, false and none");
  }
  return value.kind() == other.kind() && equal(value, other);
}

bool is_iterable(const Value& value) {
  return value.is_undefined() || value.is_string() || value.sequence() != nullptr || value.dictionary() != nullptr;
}

}  // namespace

const Builtin* find_function(std::string_view name) {
  static const std::vector<Builtin> functions = {
      {"dict", {"*"}, 0, [](Run& run, const Bound& a) { return Value::dictionary(initial_entries(run, a.more())); }},
      {"namespace", {"*"}, 0, make_namespace},
      {"raise_exception", {"message"}, 1, [](Run&, const Bound& a) -> Value { refuse("{}", a.text(0)); }},
      {"range", {"start", "stop", "step"}, 1, range},
      {"strftime_now", {"format"}, 1, strftime_now},
  };
  return find_builtin(functions, name);
}

const Builtin& find_test(std::string_view name) {
  using B = const Bound&;
  static const std::vector<Builtin> tests = {
      {"!=", {"a", "b"}, 2, comparison_test<'!', '='>},
      {"<", {"a", "b"}, 2, comparison_test<'<'>},
      {"<=", {"a", "b"}, 2, comparison_test<'<', '='>},
      {"==", {"a", "b"}, 2, comparison_test<'=', '='>},
      {">", {"a", "b"}, 2, comparison_test<'>'>},
      {">=", {"a", "b"}, 2, comparison_test<'>', '='>},
      {"boolean", {"value"}, 1, [](Run&, B a) -> Value { return a[0].get_if<bool>() != nullptr; }},
      {"callable", {"value"}, 1, [](Run&, B a) -> Value { return a[0].get_if<std::shared_ptr<const Callable>>() != nullptr; }},
      {"defined", {"value"}, 1, [](Run&, B a) -> Value { return !a[0].is_undefined(); }},
      {"divisibleby", {"value", "num"}, 2, [](Run& run, B a) -> Value { return equal(calculate(run, "%", a[0], a[1]), 0); }},
      {"eq", {"a", "b"}, 2, comparison_test<'=', '='>},
      {"equalto", {"a", "b"}, 2, comparison_test<'=', '='>},
      {"even", {"value"}, 1, [](Run& run, B a) -> Value { return equal(calculate(run, "%", a[0], 2), 0); }},
      {"false", {"value"}, 1, [](Run&, B a) -> Value { return a[0].get_if<bool>() != nullptr && !a[0].truth(); }},
      {"filter", {"value"}, 1, [](Run&, B a) -> Value { return find_builtin(all_filters(), a.text(0)) != nullptr; }},
      {"float", {"value"}, 1, [](Run&, B a) -> Value { return a[0].get_if<double>() != nullptr; }},
      {"ge", {"a", "b"}, 2, comparison_test<'>', '='>},
      {"greaterthan", {"a", "b"}, 2, comparison_test<'>'>},
      {"gt", {"a", "b"}, 2, comparison_test<'>'>},
      {"in", {"value", "seq"}, 2, [](Run& run, B a) -> Value { return compare(run, "in", a[0], a[1]); }},
      {"integer", {"value"}, 1, [](Run&, B a) -> Value { return a[0].get_if<std::int64_t>() != nullptr; }},
      {"iterable", {"value"}, 1, [](Run&, B a) -> Value { return is_iterable(a[0]); }},
      {"le", {"a", "b"}, 2, comparison_test<'<', '='>},
      {"lessthan", {"a", "b"}, 2, comparison_test<'<'>},
      {"lower", {"value"}, 1, [](Run&, B a) -> Value { return has_case(a, false); }},
      {"lt", {"a", "b"}, 2, comparison_test<'<'>},
      {"mapping", {"value"}, 1, [](Run&, B a) -> Value { return a[0].dictionary() != nullptr; }},
      {"ne", {"a", "b"}, 2, comparison_test<'!', '='>},
      {"none", {"value"}, 1, [](Run&, B a) -> Value { return a[0].is_none(); }},
      {"number", {"value"}, 1, [](Run&, B a) -> Value { return to_number(a[0]).has_value(); }},
      {"odd", {"value"}, 1, [](Run& run, B a) -> Value { return equal(calculate(run, "%", a[0], 2), 1); }},
      {"sameas", {"value", "other"}, 2, [](Run&, B a) -> Value { return is_same_object(a[0], a[1]); }},
      // With a length and an index, in Python's sense: strings and dictionaries too, and what is undefined.
      {"sequence",
       {"value"},
       1,
       [](Run&, B a) -> Value { return is_iterable(a[0]) && (a[0].sequence() == nullptr || a[0].is_list_or_tuple()); }},
      {"string", {"value"}, 1, [](Run&, B a) -> Value { return a[0].is_string(); }},
      {"test", {"value"}, 1, [](Run&, B a) -> Value { return find_builtin(tests, a.text(0)) != nullptr; }},
      {"true", {"value"}, 1, [](Run&, B a) -> Value { return a[0].get_if<bool>() != nullptr && a[0].truth(); }},
      {"undefined", {"value"}, 1, [](Run&, B a) -> Value { return a[0].is_undefined(); }},
      {"upper", {"value"}, 1, [](Run&, B a) -> Value { return has_case(a, true); }},
  };
  const Builtin* test = find_builtin(tests, name);
  if (test == nullptr) {
    refuse("the test {:?} is not supported", name);
  }
  return *test;
}

const Builtin* find_builtin(const std::vector<Builtin>& table, std::string_view name) {
  const auto found = std::find_if(table.begin(), table.end(), [&](const Builtin& builtin) { return builtin.name == name; });
  return found == table.end() ? nullptr : &*found;
}

Value Builtin::call(Run& run, Arguments arguments) const {
  const int line = run.enter(run.line());  // map may apply map
  run.work(arguments.positional.size() * sizeof(Value));
  if (!arguments.positional.empty() && arguments.positional.front().is_string()) {  // most walk over the text that they are given
    run.work(arguments.positional.front().weight());
  }
  Value value = function(run, Bound(run, name, parameters, required, std::move(arguments)));
  run.leave(line);
  return value;
}

Bound::Bound(Run& run, std::string_view callee, std::span<const std::string_view> parameters, std::size_t required,
             Arguments arguments)
    : run_(run), callee_(callee) {
  const bool takes_more = !parameters.empty() && parameters.back() == "*";
  parameters = parameters.first(parameters.size() - (takes_more ? 1 : 0));
  values_.resize(parameters.size());
  for (std::size_t i = 0; i < arguments.positional.size(); ++i) {
    if (i < values_.size()) {
      values_[i] = std::move(arguments.positional[i]);
    } else if (takes_more) {
      more_.positional.push_back(std::move(arguments.positional[i]));
    } else {
      refuse("{}: takes at most {} arguments, not {}", callee, values_.size(), arguments.positional.size());
    }
  }
  for (auto& [name, value] : arguments.named) {
    const auto place = static_cast<std::size_t>(std::find(parameters.begin(), parameters.end(), name) - parameters.begin());
    if (place == values_.size()) {
      if (!takes_more) {
        refuse("{}: has no argument {:?}", callee, name);
      }
      more_.named.emplace_back(name, std::move(value));
    } else if (std::exchange(values_[place], std::move(value))) {
      refuse("{}: the argument {:?} is given twice", callee, name);
    }
  }
  for (std::size_t i = 0; i < required; ++i) {
    if (!values_[i]) {
      refuse("{}: the argument {:?} is missing", callee, parameters[i]);
    }
  }
}

std::optional<std::int64_t> Bound::integer(std::size_t i) const {
  if (!has(i) || values_[i]->is_none()) {
    return std::nullopt;
  }
  const auto integer = to_integer(*values_[i]);
  if (!integer) {
    refuse("{}: expected an integer, not a {}", callee_, values_[i]->kind());
  }
  return integer;
}

std::string Bound::text(std::size_t i) const {
  run_.work(values_[i]->weight());
  return to_text(*values_[i]);
}

const std::string& Bound::string(std::size_t i) const {
  const std::string* string = values_[i]->string();
  if (string == nullptr) {
    refuse("{}: expected a string, not a {}", callee_, values_[i]->kind());
  }
  return *string;
}

}  // namespace rhea::jinja
