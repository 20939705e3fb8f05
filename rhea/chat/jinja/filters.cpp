// The filters: value | name(arguments).
#include "rhea/chat/jinja/builtins.h"
#include "rhea/chat/jinja/numbers.h"
#include "rhea/chat/jinja/python_string.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/text.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>

namespace rhea::jinja {
namespace {

// An attribute, or a path of attributes and indices: "a.b.0".
Value attribute_path(Run& run, const Value& value, const Value& path) {
  run.work(path.weight());
  if (!path.is_string()) {
    return item(run, value, path);
  }
  Value found = value;
  for (const Value& name : split(run, *path.string(), ".", -1)) {
    const auto index = parse_number<std::int64_t>(*name.string());
    found = item(run, found, index && *index >= 0 ? Value(*index) : name);
  }
  return found;
}

// Returns the attribute that argument i names, or the value itself.
Value select_attribute(Run& run, const Value& value, const Bound& arguments, std::size_t i) {
  return arguments.is_set(i) ? attribute_path(run, value, arguments[i]) : value;
}

// Returns what a filter compares in place of the value.
Value sort_key(Run& run, const Value& value, bool case_sensitive) {
  run.work(value.weight() + sizeof(Value));
  return value.is_string() && !case_sensitive ? to_lower(*value.string()) : value;
}

Value sorted_by(std::vector<Value> values, bool reverse, const std::function<Value(const Value&)>& key) {
  std::stable_sort(values.begin(), values.end(),
                   [&](const Value& a, const Value& b) { return reverse ? less(key(b), key(a)) : less(key(a), key(b)); });
  return Value::list(std::move(values));
}

std::vector<Value> items(Run& run, const Bound& arguments) {
  if (arguments[0].dictionary() == nullptr && !arguments[0].is_undefined()) {
    refuse("expected a dict, not a {}", arguments[0].kind());
  }
  return arguments[0].is_undefined() ? std::vector<Value>() : pairs_of(run, arguments[0]);
}

Value sort_dictionary(Run& run, const Bound& arguments) {
  const std::string by = arguments.has(2) ? arguments.text(2) : "key";
  if (by != "key" && by != "value") {
    refuse("dictsort: by must be \"key\" or \"value\", not {:?}", by);
  }
  return sorted_by(items(run, arguments), arguments.truth(3), [&](const Value& pair) {
    return sort_key(run, pair.sequence()->items[by == "key" ? 0 : 1], arguments.truth(1));
  });
}

Value sort(Run& run, const Bound& arguments) {
  return sorted_by(run.iterate(arguments[0]), arguments.truth(1), [&](const Value& value) {
    return sort_key(run, select_attribute(run, value, arguments, 3), arguments.truth(2));
  });
}

Value unique_filter(Run& run, const Bound& arguments) {
  std::vector<Value> kept, keys;
  for (const Value& value : run.iterate(arguments[0])) {
    const Value key = sort_key(run, select_attribute(run, value, arguments, 2), arguments.truth(1));
    run.work(keys.size() * (key.weight() + 1));
    if (std::ranges::none_of(keys, [&](const Value& known) { return equal(known, key); })) {
      keys.push_back(key);
      kept.push_back(value);
    }
  }
  return Value::sequence(SequenceKind::kGenerator, std::move(kept));
}

Value extreme(Run& run, const Bound& arguments, bool is_max) {
  const std::vector<Value> values = run.iterate(arguments[0]);
  const auto key = [&](const Value& value) {
    return sort_key(run, select_attribute(run, value, arguments, 2), arguments.truth(1));
  };
  const auto found = is_max ? std::ranges::max_element(values, less, key) : std::ranges::min_element(values, less, key);
  return found == values.end() ? Value::undefined("there is no item in an empty sequence") : *found;
}

Value sum_filter(Run& run, const Bound& arguments) {
  Value total = arguments.has(2) ? arguments[2] : Value(0);
  if (total.is_string()) {
    refuse("sum: expected numbers, not strings");
  }
  for (const Value& value : run.iterate(arguments[0])) {
    total = calculate(run, "+", total, select_attribute(run, value, arguments, 1));
  }
  return total;
}

Value reverse_filter(Run& run, const Bound& arguments) {
  if (arguments[0].is_string()) {
    return reverse_characters(arguments.string(0));
  }
  const std::vector<Value> values = run.iterate(arguments[0]);
  return Value::sequence(SequenceKind::kGenerator, {values.rbegin(), values.rend()});
}

Value indent_filter(Run& run, const Bound& arguments) {
  const Value width = arguments.is_set(1) ? arguments[1] : Value(4);
  const Value prefix = width.is_string() ? width : calculate(run, "*", " ", width);
  std::string out;
  bool is_first = true;
  for (const Value& line : split_lines(run, arguments.text(0) + "\n", /*keep_ends=*/false)) {  // a last empty line counts
    run.work(prefix.weight());
    out += is_first ? "" : "\n";
    if (std::exchange(is_first, false) ? arguments.truth(2) : arguments.truth(3) || line.truth()) {
      out += *prefix.string();
    }
    out += *line.string();
  }
  return out;
}

Value length(Run& /*run*/, const Bound& arguments) {
  const Value& value = arguments[0];
  const Sequence* sequence = value.sequence();
  std::size_t length = 0;
  if (value.is_string()) {
    length = count_characters(*value.string());
  } else if (value.dictionary() != nullptr) {
    length = value.dictionary()->items.size();
  } else if (sequence != nullptr && sequence->kind != SequenceKind::kGenerator) {
    length = sequence->items.size();
  } else if (!value.is_undefined()) {
    refuse("length: a {} has no length", value.kind());
  }
  return static_cast<std::int64_t>(length);
}

Value to_json_filter(Run& run, const Bound& arguments) {
  constexpr std::int64_t kWidest = 64;
  JsonStyle style;
  style.ensure_ascii = arguments.truth(1);
  if (arguments.has(2) && arguments[2].is_string()) {
    style.indent = arguments.text(2);
  } else if (const auto indent = arguments.integer(2)) {
    style.indent = std::string(static_cast<std::size_t>(std::clamp<std::int64_t>(*indent, 0, kWidest)), ' ');
  }
  style.item_separator = style.indent ? "," : ", ";
  if (arguments.is_set(3)) {
    const std::vector<Value> separators = run.iterate(arguments[3]);
    if (separators.size() != 2 || !separators[0].is_string() || !separators[1].is_string()) {
      refuse("tojson: separators must be two strings");
    }
    style.item_separator = *separators[0].string();
    style.key_separator = *separators[1].string();
  }
  style.sort_keys = arguments.truth(4);
  run.work(arguments[0].weight());  // it is bounded from here on
  // Every item stands on a line of its own, behind as much as its depth asks for.
  const std::size_t of_item = style.indent.value_or("").size() * static_cast<std::size_t>(arguments[0].depth()) + 3;
  run.work(arguments[0].weight() * (of_item + style.item_separator.size() + style.key_separator.size()));
  return to_json(arguments[0], style);
}

Value default_value(Run& /*run*/, const Bound& arguments) {
  const bool is_absent = arguments[0].is_undefined() || (arguments.truth(2) && !arguments[0].truth());
  return !is_absent ? arguments[0] : arguments.has(1) ? arguments[1] : Value("");
}

Value join(Run& run, const Bound& arguments) {
  const std::string separator = arguments.has(1) ? arguments.text(1) : "";
  std::string joined;
  bool is_first = true;
  for (const Value& each : run.iterate(arguments[0])) {
    const Value value = select_attribute(run, each, arguments, 2);
    run.work(separator.size() + value.weight());
    joined += std::exchange(is_first, false) ? to_text(value) : separator + to_text(value);
  }
  return joined;
}

// map(attribute="name", default=value) or map("filter", arguments of it).
Value map(Run& run, const Bound& arguments) {
  std::vector<Value> mapped;
  const Arguments& more = arguments.more();
  constexpr std::string_view kNames[] = {"attribute", "default"};
  const Bound named(run, "map", kNames, 0, {{}, more.named});
  const bool by_attribute = more.positional.empty() && named.has(0);
  if (!by_attribute && (more.positional.empty() || !more.positional[0].is_string())) {
    refuse("map: expected the name of a filter, or attribute=");
  }
  for (const Value& value : run.iterate(arguments[0])) {
    if (by_attribute) {
      const Value found = attribute_path(run, value, named[0]);
      mapped.push_back(found.is_undefined() && named.is_set(1) ? named[1] : found);
      continue;
    }
    Arguments of_filter = more;
    of_filter.positional[0] = value;
    mapped.push_back(apply_filter(run, find_filter(*more.positional[0].string()), std::move(of_filter)));
  }
  return Value::sequence(SequenceKind::kGenerator, std::move(mapped));
}

// select("test", arguments) and selectattr("name", "test", arguments); reject and rejectattr keep the others.
Value select(Run& run, const Bound& arguments, bool by_attribute, bool wanted) {
  const std::vector<Value>& more = arguments.more().positional;
  const std::size_t test = by_attribute ? 1 : 0;  // where its name is
  if ((by_attribute && more.empty()) || !arguments.more().named.empty()) {
    refuse("expected the name of {}, and no name=value", by_attribute ? "an attribute" : "a test");
  }
  std::vector<Value> kept;
  for (const Value& value : run.iterate(arguments[0])) {
    Value tested = by_attribute ? attribute_path(run, value, more[0]) : value;
    if (more.size() > test) {
      if (!more[test].is_string()) {
        refuse("expected the name of a test, not a {}", more[test].kind());
      }
      Arguments of_test{{more.begin() + static_cast<std::ptrdiff_t>(test), more.end()}, {}};
      of_test.positional[0] = tested;
      tested = find_test(*more[test].string()).call(run, std::move(of_test));
    }
    if (tested.truth() == wanted) {
      kept.push_back(value);
    }
  }
  return Value::sequence(SequenceKind::kGenerator, std::move(kept));
}

Value to_int(Run& /*run*/, const Bound& arguments) {
  if (arguments[0].is_string() && arguments.integer(2).value_or(10) != 10) {
    refuse("int: only base 10 is supported");
  }
  const auto integer = convert_to_integer(arguments[0]);
  return integer ? Value(*integer) : arguments.has(1) ? arguments[1] : Value(0);
}

Value to_float(Run& /*run*/, const Bound& arguments) {
  const auto number = convert_to_float(arguments[0]);
  return number ? Value(*number) : arguments.has(1) ? arguments[1] : Value(0.0);
}

Value item_at_end(Run& run, const Value& value, bool is_first) {
  if (!is_first && value.kind() == "generator") {
    refuse("last: a generator has no last element; turn it into a list first with | list");
  }
  const std::vector<Value> items = run.iterate(value);
  return items.empty() ? Value::undefined("there is no item in an empty sequence") : items[is_first ? 0 : items.size() - 1];
}

}  // namespace

const std::vector<Builtin>& all_filters() {
  using B = const Bound&;
  static const std::vector<Builtin> filters = {
      {"abs", {"x"}, 1, [](Run& run, B a) { return calculate(run, less(a[0], 0) ? "-" : "+", 0, a[0]); }},
      {"capitalize", {"s"}, 1, [](Run&, B a) -> Value { return capitalize(a.text(0)); }},
      {"count", {"value"}, 1, length},
      {"d", {"value", "default_value", "boolean"}, 1, default_value},
      {"default", {"value", "default_value", "boolean"}, 1, default_value},
      {"dictsort", {"value", "case_sensitive", "by", "reverse"}, 1, sort_dictionary},
      {"first", {"seq"}, 1, [](Run& run, B a) { return item_at_end(run, a[0], true); }},
      {"float", {"value", "default"}, 1, to_float},
      {"from_json", {"value"}, 1, [](Run&, B a) -> Value { return parse_if_string(a[0], "from_json"); }},  // of llama.cpp
      {"indent", {"s", "width", "first", "blank"}, 1, indent_filter},
      {"int", {"value", "default", "base"}, 1, to_int},
      {"items", {"value"}, 1, [](Run& run, B a) { return Value::sequence(SequenceKind::kGenerator, items(run, a)); }},
      {"join", {"value", "d", "attribute"}, 1, join},
      {"last", {"seq"}, 1, [](Run& run, B a) { return item_at_end(run, a[0], false); }},
      {"length", {"value"}, 1, length},
      {"list", {"value"}, 1, [](Run& run, B a) { return Value::list(run.iterate(a[0])); }},
      {"lower", {"s"}, 1, [](Run&, B a) -> Value { return to_lower(a.text(0)); }},
      {"map", {"value", "*"}, 1, map},
      {"max", {"value", "case_sensitive", "attribute"}, 1, [](Run& run, B a) { return extreme(run, a, true); }},
      {"min", {"value", "case_sensitive", "attribute"}, 1, [](Run& run, B a) { return extreme(run, a, false); }},
      {"reject", {"value", "*"}, 1, [](Run& run, B a) { return select(run, a, false, false); }},
      {"rejectattr", {"value", "*"}, 1, [](Run& run, B a) { return select(run, a, true, false); }},
      {"replace",
       {"s", "old", "new", "count"},
       3,
       [](Run& run, B a) -> Value { return replace(run, a.text(0), a.text(1), a.text(2), a.integer(3).value_or(-1)); }},
      {"reverse", {"value"}, 1, reverse_filter},
      {"safe", {"value"}, 1, [](Run&, B a) { return Value::markup(a.text(0)); }},
      {"select", {"value", "*"}, 1, [](Run& run, B a) { return select(run, a, false, true); }},
      {"selectattr", {"value", "*"}, 1, [](Run& run, B a) { return select(run, a, true, true); }},
      {"sort", {"value", "reverse", "case_sensitive", "attribute"}, 1, sort},
      {"string", {"value"}, 1, [](Run&, B a) -> Value { return a.text(0); }},
      {"sum", {"value", "attribute", "start"}, 1, sum_filter},
      {"title", {"s"}, 1, [](Run&, B a) -> Value { return title(a.text(0), false); }},
      {"tojson", {"x", "ensure_ascii", "indent", "separators", "sort_keys"}, 1, to_json_filter},
      {"trim", {"value", "chars"}, 1, [](Run&, B a) -> Value { return strip(a.text(0), a.optional_string(1)); }},
      {"unique", {"value", "case_sensitive", "attribute"}, 1, unique_filter},
      {"upper", {"s"}, 1, [](Run&, B a) -> Value { return to_upper(a.text(0)); }},
  };
  return filters;
}

const Builtin& find_filter(std::string_view name) {
  const Builtin* filter = find_builtin(all_filters(), name);
  if (filter == nullptr) {
    refuse("the filter {:?} is not supported", name);
  }
  return *filter;
}

Value apply_filter(Run& run, const Builtin& filter, Arguments arguments) {
  if (arguments.positional.front().get_if<Markup>() != nullptr && filter.name != "safe" && filter.name != "length") {
    refuse("the filter {:?} after | safe is not supported", filter.name);
  }
  return filter.call(run, std::move(arguments));
}

}  // namespace rhea::jinja
