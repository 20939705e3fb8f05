// value.name, value[key] and slices: items of dictionaries and sequences, and the methods of strings and dictionaries.
#include "rhea/chat/jinja/builtins.h"
#include "rhea/chat/jinja/python_string.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <limits>

namespace rhea::jinja {
namespace {

// Implements startswith() and endswith(), which also take a tuple of alternatives.
template <bool at_start>
Value has_affix(Run& run, const Bound& arguments) {
  run.work(arguments[1].weight());
  const std::string& text = arguments.string(0);
  const auto matches = [&](const std::string& part) { return at_start ? text.starts_with(part) : text.ends_with(part); };
  if (arguments[1].kind() != "tuple") {
    return matches(arguments.string(1));
  }
  return std::ranges::any_of(arguments[1].sequence()->items,
                             [&](const Value& part) { return part.is_string() && matches(*part.string()); });
}

Value remove_prefix(Run& /*run*/, const Bound& arguments) {
  const std::string &text = arguments.string(0), &prefix = arguments.string(1);
  return text.starts_with(prefix) ? text.substr(prefix.size()) : text;
}

Value remove_suffix(Run& /*run*/, const Bound& arguments) {
  const std::string &text = arguments.string(0), &suffix = arguments.string(1);
  return text.ends_with(suffix) ? text.substr(0, text.size() - suffix.size()) : text;
}

// Counts how much longer the text gets if each occurrence gains a byte.
Value count_substring(Run& run, const Bound& arguments) {
  const std::string &text = arguments.string(0), &part = arguments.string(1);
  return std::ssize(replace(run, text, part, part + ' ')) - std::ssize(text);
}

Value join_strings(Run& run, const Bound& arguments) {
  const std::vector<Value> items = run.iterate(arguments[1]);
  if (!std::ranges::all_of(items, &Value::is_string)) {
    refuse("join: expected strings");
  }
  return find_filter("join").call(run, {.positional = {Value::list(items), arguments[0]}, .named = {}});
}

const std::vector<Builtin>& string_methods() {
  using B = const Bound&;
  static const std::vector<Builtin> methods = {
      {"capitalize", {"self"}, 1, [](Run&, B a) -> Value { return capitalize(a.string(0)); }},
      {"count", {"self", "part"}, 2, count_substring},
      {"endswith", {"self", "suffix"}, 2, has_affix<false>},
      {"find", {"self", "part"}, 2, [](Run&, B a) -> Value { return find_substring(a.string(0), a.string(1)); }},
      {"join", {"self", "items"}, 2, join_strings},
      {"lower", {"self"}, 1, [](Run&, B a) -> Value { return to_lower(a.string(0)); }},
      {"lstrip", {"self", "chars"}, 1, [](Run&, B a) -> Value { return strip_left(a.string(0), a.optional_string(1)); }},
      {"removeprefix", {"self", "prefix"}, 2, remove_prefix},
      {"removesuffix", {"self", "suffix"}, 2, remove_suffix},
      {"replace",
       {"self", "old", "new", "count"},
       3,
       [](Run& run, B a) -> Value { return replace(run, a.string(0), a.string(1), a.string(2), a.integer(3).value_or(-1)); }},
      {"rsplit",
       {"self", "sep", "maxsplit"},
       1,
       [](Run& run, B a) { return Value::list(rsplit(run, a.string(0), a.optional_string(1), a.integer(2).value_or(-1))); }},
      {"rstrip", {"self", "chars"}, 1, [](Run&, B a) -> Value { return strip_right(a.string(0), a.optional_string(1)); }},
      {"split",
       {"self", "sep", "maxsplit"},
       1,
       [](Run& run, B a) { return Value::list(split(run, a.string(0), a.optional_string(1), a.integer(2).value_or(-1))); }},
      {"splitlines",
       {"self", "keepends"},
       1,
       [](Run& run, B a) { return Value::list(split_lines(run, a.string(0), a.truth(1))); }},
      {"startswith", {"self", "prefix"}, 2, has_affix<true>},
      {"strip", {"self", "chars"}, 1, [](Run&, B a) -> Value { return strip(a.string(0), a.optional_string(1)); }},
      {"title", {"self"}, 1, [](Run&, B a) -> Value { return title(a.string(0), true); }},
      {"upper", {"self"}, 1, [](Run&, B a) -> Value { return to_upper(a.string(0)); }},
  };
  return methods;
}

Value count_items(Run& run, const Bound& arguments) {
  run.work(arguments[0].weight());
  return std::ranges::count_if(arguments[0].sequence()->items, [&](const Value& each) { return equal(each, arguments[1]); });
}

Value index_of_item(Run& run, const Bound& arguments) {
  run.work(arguments[0].weight());
  const std::vector<Value>& values = arguments[0].sequence()->items;
  const auto found = std::ranges::find_if(values, [&](const Value& each) { return equal(each, arguments[1]); });
  if (found == values.end()) {
    refuse("index: the value is not in the list");
  }
  return found - values.begin();
}

const std::vector<Builtin>& sequence_methods() {
  static const std::vector<Builtin> methods = {
      {"count", {"self", "value"}, 2, count_items},
      {"index", {"self", "value"}, 2, index_of_item},
  };
  return methods;
}

Value dictionary_values(Run& run, const Bound& arguments) {
  std::vector<Value> values;
  for (const auto& [key, value] : arguments[0].dictionary()->items) {
    run.work(sizeof(Value));
    values.push_back(value);
  }
  return Value::sequence(SequenceKind::kView, std::move(values));
}

const std::vector<Builtin>& dictionary_methods() {
  using B = const Bound&;
  static const std::vector<Builtin> methods = {
      {"get",
       {"self", "key", "default"},
       2,
       [](Run&, B a) -> Value {
         const Value* found = a[0].dictionary()->find(Dictionary::stored_key(a[1]));
         return found != nullptr ? *found : a.has(2) ? a[2] : Value();
       }},
      {"items", {"self"}, 1, [](Run& run, B a) { return Value::sequence(SequenceKind::kView, pairs_of(run, a[0])); }},
      {"keys", {"self"}, 1, [](Run& run, B a) { return Value::sequence(SequenceKind::kView, run.iterate(a[0])); }},
      {"values", {"self"}, 1, dictionary_values},
  };
  return methods;
}

// What Python has and we do not: a template that uses it must not be told that there is no such thing.
bool is_other_method(const Value& value, std::string_view name) {
  static const std::vector<std::string_view> of_strings = {
      "casefold", "center",     "encode",    "expandtabs", "format",       "format_map", "index",     "isalnum",
      "isalpha",  "isascii",    "isdecimal", "isdigit",    "isidentifier", "islower",    "isnumeric", "isprintable",
      "isspace",  "istitle",    "isupper",   "ljust",      "maketrans",    "partition",  "rfind",     "rindex",
      "rjust",    "rpartition", "swapcase",  "translate",  "zfill"};
  static const std::vector<std::string_view> of_lists = {"append", "clear",  "copy",    "extend", "insert",
                                                         "pop",    "remove", "reverse", "sort"};
  static const std::vector<std::string_view> of_dictionaries = {"clear",   "copy",       "fromkeys", "pop",
                                                                "popitem", "setdefault", "update"};
  const auto has_name = [name](const auto& names) { return std::ranges::count(names, name) > 0; };
  return (value.is_string() && has_name(of_strings)) || (value.kind() == "list" && has_name(of_lists)) ||
         (value.dictionary() != nullptr && has_name(of_dictionaries));
}

std::optional<Value> method(const Value& value, std::string_view name) {
  const Builtin* found = value.is_string()               ? find_builtin(string_methods(), name)
                         : value.dictionary() != nullptr ? find_builtin(dictionary_methods(), name)
                         : value.is_list_or_tuple()      ? find_builtin(sequence_methods(), name)
                                                         : nullptr;
  if (is_other_method(value, name) || (found != nullptr && value.get_if<Markup>() != nullptr)) {
    refuse("{}.{} is not supported", value.kind(), name);
  }
  if (found == nullptr) {
    return std::nullopt;
  }
  Callable bound{[value, found](Run& run, Arguments arguments) {
    arguments.positional.insert(arguments.positional.begin(), value);
    return found->call(run, std::move(arguments));
  }};
  bound.held.count(value);
  return Value::Variant(std::make_shared<const Callable>(std::move(bound)));
}

Value loop_cycle(const Namespace& loop) {
  const auto index = static_cast<std::size_t>(*to_integer(loop.values.at("index0")));
  const auto call = [index](Run&, const Arguments& arguments) {
    if (arguments.positional.empty() || !arguments.named.empty()) {
      refuse("loop.cycle: expected the items to cycle through");
    }
    return arguments.positional[index % arguments.positional.size()];
  };
  return Value::Variant(std::make_shared<const Callable>(Callable{call}));
}

// Of a dictionary, a namespace or `loop`.
std::optional<Value> named_item(const Value& value, std::string_view name) {
  if (const Dictionary* dictionary = value.dictionary()) {
    const Value* found = dictionary->find(name);
    return found == nullptr ? std::nullopt : std::optional(*found);
  }
  const Namespace* space = value.shared<Namespace>();
  if (space == nullptr) {
    return std::nullopt;
  }
  if (space->is_loop && name == "cycle") {
    return loop_cycle(*space);
  }
  if (space->is_loop && name == "changed") {
    refuse("loop.changed is not supported");
  }
  const auto found = space->values.find(name);
  return found == space->values.end() ? std::nullopt : std::optional(found->second);
}

Value missing(const Value& value, std::string_view name) {
  name = name.substr(0, valid_utf8_prefix(name.substr(0, 80)));  // a key may be any text
  return Value::undefined(
      fmt::format("{} has no attribute {:?}", value.is_none() ? "None" : fmt::format("the {}", value.kind()), name));
}

void refuse_underscores(std::string_view name) {
  if (name.starts_with("__")) {
    refuse("the attribute {:?} is forbidden", name);
  }
}

// Where the characters of a text begin, and its end.
std::vector<std::size_t> character_bounds(Run& run, const std::string& text) {
  run.work(text.size() * sizeof(std::size_t));
  std::vector<std::size_t> bounds = {0};
  for_each_character(text, [&](const Character& character) { bounds.push_back(bounds.back() + character.bytes.size()); });
  return bounds;
}

// Of `length` elements, the places of those that [start:stop:step] takes.
std::vector<std::size_t> sliced_places(std::int64_t length, const std::array<Value, 3>& bounds) {
  std::array<std::optional<std::int64_t>, 3> given;
  for (std::size_t i = 0; i < bounds.size(); ++i) {
    given[i] = to_integer(bounds[i]);
    if (!given[i] && !bounds[i].is_none()) {
      refuse("the bounds of a slice must be integers, not {}", bounds[i].kind());
    }
  }
  const std::int64_t step = given[2].value_or(1);
  if (step == 0) {
    refuse("the step of a slice is 0");
  }
  const std::int64_t least = step > 0 ? 0 : -1, most = step > 0 ? length : length - 1;
  const auto clamp = [&](std::int64_t index) { return std::clamp(index < 0 ? index + length : index, least, most); };
  const std::int64_t first = given[0] ? clamp(*given[0]) : step > 0 ? least : most;
  const std::int64_t last = given[1] ? clamp(*given[1]) : step > 0 ? most : least;
  std::vector<std::size_t> places;
  for (std::int64_t i = first; step > 0 ? i < last : i > last; i += std::clamp(step, -length - 1, length + 1)) {
    places.push_back(static_cast<std::size_t>(i));
  }
  return places;
}

}  // namespace

std::vector<Value> pairs_of(Run& run, const Value& dictionary) {
  run.work(dictionary.weight());  // keys are copied
  std::vector<Value> pairs;
  for (const auto& [key, value] : dictionary.dictionary()->items) {
    pairs.push_back(Value::sequence(SequenceKind::kTuple, {Dictionary::given_key(key), value}));
  }
  return pairs;
}

Value attribute(const Value& value, std::string_view name) {
  require_defined(value);
  refuse_underscores(name);
  auto found = method(value, name);
  if (!found) {
    found = named_item(value, name);
  }
  return found ? *found : missing(value, name);
}

Value queue_method(const Value& owner, const std::string& name, const std::string& method) {
  auto* space = owner.shared<Namespace>();
  if (space == nullptr || attribute(owner, name).kind() != "list") {
    return attribute(attribute(owner, name), method);
  }
  const auto call = [space, name, pops = method == "pop"](Run& run, const Arguments& given) {
    std::vector<Value> items = run.iterate(space->values.at(name));
    if (given.positional.size() != 1 || (pops && (to_integer(given.positional[0]) != 0 || items.empty()))) {
      refuse("a list can change only by append(item), or by pop(0) if it has items");
    }
    Value taken = pops ? items.front() : Value();
    pops ? items.erase(items.begin()) : items.insert(items.end(), given.positional[0]);
    space->values[name] = Value::list(std::move(items));
    return taken;
  };
  return Value::Variant(std::make_shared<const Callable>(Callable{call}));
}

Value item(Run& run, const Value& value, const Value& key) {
  require_defined(value);
  if (const auto index = to_integer(key); index && (value.is_string() || value.is_list_or_tuple())) {
    const bool is_last = *index == -1 || *index == std::numeric_limits<std::int64_t>::max();
    const Value found = slice(run, value, {*index, is_last ? Value() : Value(*index + 1), Value()});
    return !found.truth() ? missing(value, std::to_string(*index)) : found.is_string() ? found : found.sequence()->items[0];
  }
  if (!key.is_string()) {
    return named_item(value, Dictionary::stored_key(key)).value_or(missing(value, key.kind()));
  }
  auto found = named_item(value, *key.string());
  if (!found) {
    refuse_underscores(*key.string());
    found = method(value, *key.string());
  }
  return found ? *found : missing(value, *key.string());
}

Value slice(Run& run, const Value& value, const std::array<Value, 3>& bounds) {
  require_defined(value);
  if (const std::string* text = value.string()) {
    const std::vector<std::size_t> characters = character_bounds(run, *text);
    std::string taken;
    for (const std::size_t place : sliced_places(std::ssize(characters) - 1, bounds)) {
      taken.append(*text, characters[place], characters[place + 1] - characters[place]);
    }
    return taken;
  }
  if (!value.is_list_or_tuple()) {
    refuse("a {} cannot be sliced", value.kind());
  }
  const std::vector<std::size_t> places = sliced_places(std::ssize(value.sequence()->items), bounds);
  run.work(places.size() * sizeof(Value));
  std::vector<Value> taken;
  for (const std::size_t place : places) {
    taken.push_back(value.sequence()->items[place]);
  }
  return Value::sequence(value.sequence()->kind, std::move(taken));
}

}  // namespace rhea::jinja
