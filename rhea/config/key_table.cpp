#include "rhea/config/key_table.h"

#include "rhea/config/other_trainers.h"
#include "rhea/config/text_value.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/printable.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <optional>
#include <stdexcept>
#include <utility>

namespace rhea {
namespace {

constexpr std::size_t kShown = 80;  // bytes of a value or name that a message shows

template <class T>
bool is_within(const T& value, const Limits& limits) {
  if constexpr (std::is_same_v<T, bool>) {
    return true;
  } else if constexpr (std::is_arithmetic_v<T>) {
    const auto number = static_cast<double>(value);
    return std::isfinite(number) && (limits.above_least ? number > limits.least : number >= limits.least) &&
           (limits.below_most ? number < limits.most : number <= limits.most);
  } else if constexpr (std::is_same_v<T, std::string>) {
    const auto& choices = limits.choices;
    return is_plain_text(value) && (choices.empty() || std::find(choices.begin(), choices.end(), value) != choices.end());
  } else {
    return std::all_of(value.begin(), value.end(), [&](const auto& element) { return is_within(element, limits); });
  }
}

template <class T>
std::optional<T> convert(const Value& value) {
  constexpr double kLargestExactInteger = 9007199254740992.0;
  if (const auto* same = std::get_if<T>(&value)) {
    return *same;
  }
  if constexpr (std::is_same_v<T, std::int64_t>) {  // 1e3 is an integer to people
    const auto* number = std::get_if<double>(&value);
    if (number != nullptr && std::trunc(*number) == *number && std::abs(*number) <= kLargestExactInteger) {
      return static_cast<T>(*number);
    }
  } else if constexpr (std::is_same_v<T, double>) {
    if (const auto* integer = std::get_if<std::int64_t>(&value)) {
      return static_cast<T>(*integer);
    }
  } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {  // a list of one needs no brackets
    if (const auto* text = std::get_if<std::string>(&value)) {
      return text->empty() ? T() : T{*text};
    }
  } else if constexpr (std::is_same_v<T, std::vector<double>>) {  // the type of [] is unknown
    if (const auto number = convert<double>(value)) {
      return T{*number};
    }
    if (const auto* texts = std::get_if<std::vector<std::string>>(&value); texts != nullptr && texts->empty()) {
      return T();
    }
  }
  return std::nullopt;
}

// Builds no string, because declaring a table compares each key with all earlier ones.
bool has_full_name(const Key& key, std::string_view full_name) {
  const std::size_t dot = key.section.size();
  return full_name.size() == dot + 1 + key.name.size() && full_name[dot] == '.' && full_name.starts_with(key.section) &&
         full_name.ends_with(key.name);
}

std::string quoted(std::string_view text) {
  return quote_toml(shortened(std::string(text), kShown));
}

// Advice on a value that does not fit: the nearest choice, or the quotes that TOML wants around 2 or true.
std::string value_hint(const Key& key, const Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) {
    return is_plain_text(*text) ? suggestion(nearest_names(*text, key.limits.choices))
                                : " (not UTF-8, or with a zero byte in it)";
  }
  const bool is_list =
      std::holds_alternative<std::vector<std::string>>(value) || std::holds_alternative<std::vector<double>>(value);
  const bool lacks_quotes = std::holds_alternative<std::string*>(key.field) && !is_list;
  return lacks_quotes ? fmt::format("; write \"{}\", with quotes", to_toml(value)) : "";
}

std::string range_text(const Limits& limits) {
  const bool has_least = std::isfinite(limits.least), has_most = std::isfinite(limits.most);
  if (has_least && has_most && !limits.above_least && !limits.below_most) {
    return fmt::format(" from {} to {}", limits.least, limits.most);
  }
  const std::string low = has_least ? fmt::format(" {} {}", limits.above_least ? "above" : "of at least", limits.least) : "";
  const std::string high = has_most ? fmt::format(" {} {}", limits.below_most ? "below" : "at most", limits.most) : "";
  const std::string_view joint = !has_most || (!has_least && limits.below_most) ? "" : has_least ? " and" : " of";
  return fmt::format("{}{}{}", low, joint, high);
}

}  // namespace

// A wrong declaration is a bug of the program: a logic_error on its first start.
void KeyTable::section(std::string name, std::string help) {
  if (has_section(name)) {
    throw std::logic_error(fmt::format("configuration section \"{}\" is declared twice", name));
  }
  sections_.push_back({std::move(name), std::move(help)});
}

void KeyTable::add(std::string name, Field field, std::string help, Limits limits, Saved saved) {
  if (sections_.empty()) {
    throw std::logic_error(fmt::format("configuration key \"{}\" is declared before its section", name));
  }
  Key key{sections_.back().name, std::move(name), field, std::move(help), std::move(limits), to_toml(field), saved};
  if (has_key(key.full_name())) {
    throw std::logic_error(fmt::format("configuration key \"{}\" is declared twice", key.full_name()));
  }
  keys_.push_back(std::move(key));
}

void KeyTable::add(InChild in_child, std::string name, Field field, std::string help, Limits limits, Saved saved) {
  add(std::move(name), field, std::move(help), std::move(limits), saved);
  in_child_[keys_.back().full_name()] = in_child;
}

void KeyTable::remove_if(const std::function<bool(const Key&)>& is_unused) {
  std::erase_if(keys_, is_unused);
  std::erase_if(sections_,
                [this](const SectionHelp& section) { return std::ranges::count(keys_, section.name, &Key::section) == 0; });
}

std::optional<InChild> KeyTable::in_child(const Key& key) const {
  const auto found = in_child_.find(key.full_name());
  return found == in_child_.end() ? std::nullopt : std::optional(found->second);
}

void KeyTable::set_affects(Affects affects, std::initializer_list<std::string_view> names) {
  const std::string& section = sections_.back().name;
  for (Key& key : keys_) {
    if (key.section == section && names.size() == 0) {
      key.affects = affects;
    }
  }
  for (const std::string_view name : names) {
    require_key(section, name, "set_affects").affects = affects;
  }
}

bool KeyTable::is_given(std::string_view full_name) const {
  return std::ranges::any_of(keys_, [&](const Key& key) { return key.is_given && has_full_name(key, full_name); });
}

bool KeyTable::ignores(std::string_view section, std::string_view name) const {
  return allows_other_keys_ && !has_key(fmt::format("{}.{}", section, name));
}

bool KeyTable::has_section(std::string_view name) const {
  return std::any_of(sections_.begin(), sections_.end(), [&](const SectionHelp& section) { return section.name == name; });
}

bool KeyTable::has_key(std::string_view full_name) const {
  return std::any_of(keys_.begin(), keys_.end(), [&](const Key& key) { return has_full_name(key, full_name); });
}

std::vector<std::string> KeyTable::keys_named(std::string_view name) const {
  std::vector<std::string> names;
  for (const Key& key : keys_) {
    if (key.name == name) {
      names.push_back(key.full_name());
    }
  }
  const auto is_of_scoring = [](const std::string& key) { return key.starts_with("eval."); };
  for (const ForeignNames* foreign : find_foreign_names(name)) {
    if (has_key(foreign->key()) && std::ranges::all_of(names, is_of_scoring)) {
      return {std::string(foreign->key())};
    }
  }
  return names;
}

void KeyTable::require_section(std::string_view section, const std::string& origin) const {
  if (has_section(section)) {
    return;
  }
  if (section == "untranslated") {
    fail_usage("{}: [untranslated] lists what rhea cp could not carry over. Settle that, and then delete the section", origin);
  }
  std::vector<std::string> names;
  for (const SectionHelp& known : sections_) {
    names.push_back(known.name);
  }
  const std::vector<std::string> keys = keys_named(section);
  fail_usage("{}: there is no section {}{}", origin, quoted(section),
             nearest_names(section, names).empty() && !keys.empty() ? suggestion(keys) : did_you_mean(section, names));
}

Key& KeyTable::require_key(std::string_view section, std::string_view name, const std::string& origin) {
  require_section(section, origin);
  std::vector<std::string> names;
  for (Key& key : keys_) {
    if (key.section == section && key.name == name) {
      return key;
    }
    if (key.section == section) {
      names.push_back(key.name);
    }
  }
  // The right name in the wrong section is the likelier slip; but batch_size in [validation] is not that of [training].
  std::vector<std::string> elsewhere = keys_named(name);
  for (std::string& other : elsewhere) {
    const std::string here = fmt::format("{}{}", section, other.substr(other.find('.')));
    other = has_key(here) ? here : other;
  }
  fail_usage("{}: [{}] has no key {}{}", origin, section, quoted(name),
             elsewhere.empty() ? did_you_mean(name, names) : suggestion(elsewhere));
}

void Key::set(const Value& value, const std::string& origin_text) {
  is_given = true;
  const auto assign = [&]<class T>(T* destination) {
    std::optional<T> converted = convert<T>(value);
    const bool fits = converted && is_within(*converted, limits);
    if (fits) {
      *destination = std::move(*converted);
    }
    return fits;
  };
  if (!std::visit(assign, field)) {
    fail_usage("{}: {}: expected {}, got {}{}", origin_text, full_name(), expectation(*this), shortened(to_toml(value), kShown),
               value_hint(*this, value));
  }
  origin = origin_text;
}

void Key::set_from_text(std::string_view text, const std::string& origin_text) {
  // The commas and brackets in the name of an existing file are not list syntax.
  std::error_code error;
  const bool has_paths = saved == Saved::kAbsolutePath || saved == Saved::kPathOrList;
  const bool is_one_path =
      has_paths && std::holds_alternative<std::vector<std::string>*>(field) && std::filesystem::exists(text, error);
  set(is_one_path ? Value(std::vector{std::string(text)}) : value_from_text(text, field), origin_text);
}

std::string expectation(const Key& key) {
  const std::string range = range_text(key.limits), choices = fmt::format("{}", fmt::join(key.limits.choices, ", "));
  const auto describe = [&]<class T>(const T* /*field*/) -> std::string {
    if constexpr (std::is_same_v<T, bool>) {
      return "true or false";
    } else if constexpr (std::is_same_v<T, std::int64_t>) {
      return "an integer" + range;
    } else if constexpr (std::is_same_v<T, double>) {
      return "a number" + range;
    } else if constexpr (std::is_same_v<T, std::string>) {
      return choices.empty() ? "text" : "one of " + choices;
    } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
      return choices.empty() ? "a list of text" : "a list of " + choices;
    } else {
      return range.empty() ? "a list of numbers" : "a list of numbers, each" + range;
    }
  };
  return std::visit(describe, key.field);
}

}  // namespace rhea
