// The values of Python that chat templates work with.
//
// Copies are cheap: strings, sequences and dictionaries are shared and never change (templates are rendered as in Jinja's
// immutable sandbox); only namespaces and the position of a generator do. Integers have 64 bits: what needs more is refused.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

namespace rhea::jinja {

// What is wrong with a template or its values. Whoever finds it does not know where in the template it is: parse() and
// ChatTemplate do, catch it and throw the Error that users see.
class Problem : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

template <class... Args>
[[noreturn]] void refuse(fmt::format_string<Args...> format, Args&&... args) {
  throw Problem(fmt::format(format, std::forward<Args>(args)...));
}

struct Callable;
struct Dictionary;
struct Namespace;
struct Sequence;

// A missing variable or attribute: printed as nothing, false, empty; everything else is refused with `why`.
struct Undefined {
  std::shared_ptr<const std::string> why;
};

struct None {};

// What `| safe` returns. It differs from a string when it is added to one: str + Markup is escaped as HTML.
struct Markup {
  std::shared_ptr<const std::string> text;
};

enum class SequenceKind {
  kList,
  kTuple,
  kGenerator,  // of filters such as map and select: true even if empty, without a length, spent after one pass
  kView,       // of dict.keys() and the like: a length, but no index
};

class Value {
 public:
  using Variant = std::variant<Undefined, None, bool, std::int64_t, double, std::shared_ptr<const std::string>, Markup,
                               std::shared_ptr<Sequence>, std::shared_ptr<const Dictionary>, std::shared_ptr<Namespace>,
                               std::shared_ptr<const Callable>>;

  Value() : variant_(None{}) {}
  Value(bool value) : variant_(value) {}
  Value(std::int64_t value) : variant_(value) {}
  Value(int value) : variant_(std::int64_t{value}) {}
  Value(double value) : variant_(value) {}
  Value(std::string value) : variant_(std::make_shared<const std::string>(std::move(value))) {}
  Value(std::string_view value) : Value(std::string(value)) {}
  Value(const char* value) : Value(std::string(value)) {}
  Value(Variant value) : variant_(std::move(value)) {}

  // What is nested too deep is refused: this bounds every recursion over values.
  static Value sequence(SequenceKind kind, std::vector<Value> items);
  static Value list(std::vector<Value> items) { return sequence(SequenceKind::kList, std::move(items)); }
  static Value dictionary(std::vector<std::pair<std::string, Value>> items);  // a later value for the same key wins
  static Value undefined(std::string why) { return Variant(Undefined{std::make_shared<const std::string>(std::move(why))}); }
  static Value markup(std::string text) { return Variant(Markup{std::make_shared<const std::string>(std::move(text))}); }

  template <class T>
  const T* get_if() const {
    return std::get_if<T>(&variant_);
  }
  bool is_undefined() const { return get_if<Undefined>() != nullptr; }
  bool is_none() const { return get_if<None>() != nullptr; }
  bool is_string() const { return string() != nullptr; }
  bool is_list_or_tuple() const;
  // Null if the value is something else.
  const std::string* string() const;  // also of Markup
  Sequence* sequence() const { return shared<Sequence>(); }
  const Dictionary* dictionary() const { return shared<const Dictionary>(); }
  template <class T>
  T* shared() const {
    const auto* pointer = get_if<std::shared_ptr<T>>();
    return pointer == nullptr ? nullptr : pointer->get();
  }

  bool truth() const;             // Python's bool(value)
  std::string_view kind() const;  // "str", "list", "dict", ... for messages
  int depth() const;              // 0 for what holds nothing
  std::size_t weight() const;     // about as many as the bytes of its text: what walking over all of it costs

 private:
  Variant variant_;
};

using NamedValues = std::map<std::string, Value, std::less<>>;

// What holds values. The same item may be held many times over: its weight counts each time.
struct Container {
  int depth = 1;
  std::size_t weight = 1;

  void count(const Value& item);  // refused if it is nested too deep
};

struct Sequence : Container {
  SequenceKind kind = SequenceKind::kList;
  std::vector<Value> items;
  bool is_spent = false;  // of a generator: its one pass was made
};

// In the order in which keys came in, as Python's dict.
struct Dictionary : Container {
  std::vector<std::pair<std::string, Value>> items;
  std::unordered_map<std::string_view, std::size_t> places;  // in `items`, whose strings it points to

  const Value* find(std::string_view key) const;  // null if there is no such key

  // A key is a string or an integer. An integer is stored behind a byte that UTF-8 lacks, and other values match no key.
  static std::string stored_key(const Value& key);
  static Value given_key(const std::string& stored);
};

// What namespace() returns, the one value that a template may change; also the variable `loop`.
struct Namespace {
  NamedValues values;
  bool is_loop = false;
};

struct Arguments {
  std::vector<Value> positional;
  std::vector<std::pair<std::string, Value>> named;
};

class Run;  // runtime.h

struct Callable {  // a function, a method with its object, a macro
  std::function<Value(Run& run, Arguments arguments)> call;
  Container held = {};  // the object
};

// Throws if the value is undefined, saying why it is.
void require_defined(const Value& value);

// Python's == ; values of different kinds are unequal, but for numbers and booleans.
bool equal(const Value& left, const Value& right);

std::optional<std::int64_t> to_integer(const Value& value);  // of a bool or an integer
std::optional<double> to_number(const Value& value);         // of a bool, an integer or a float

// The elements that a `for` goes over: of a sequence, the keys of a dictionary, the characters of a string, none of an undefined
// value. A generator is spent by it. Refused for what cannot be iterated.
std::vector<Value> iterate(const Value& value);

// str(value): what {{ value }} prints. An undefined value is the empty string.
std::string to_text(const Value& value);

// json.dumps(value, ...)
struct JsonStyle {
  std::optional<std::string> indent = {};  // of one level; none: all on one line
  std::string item_separator = ", ";
  std::string key_separator = ": ";
  bool sort_keys = false;
  bool ensure_ascii = false;
};
std::string to_json(const Value& value, const JsonStyle& style);

}  // namespace rhea::jinja
