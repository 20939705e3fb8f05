#include "rhea/config/file_readers.h"
#include "rhea/config/help/usage_errors.h"
#include "rhea/config/key_table.h"
#include "rhea/config/text_value.h"
#include "rhea/config/translate/translation.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <toml++/toml.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

std::size_t end_of_string(std::string_view text, std::size_t begin) {
  const char quote = text[begin];
  const bool has_escapes = quote == '"';
  const std::string fence(3, quote);
  const bool many_lines = text.substr(begin).starts_with(fence);
  for (std::size_t i = begin + (many_lines ? 3 : 1); i < text.size(); ++i) {
    if (has_escapes && text[i] == '\\') {
      ++i;
    } else if (many_lines && text.substr(i).starts_with(fence)) {
      return i + 2;
    } else if (!many_lines && (text[i] == quote || text[i] == '\n')) {
      return i;
    }
  }
  return text.size();
}

// toml++ limits the nesting of values but not of a.b.c...: each dot is a table, and destroying a hundred thousand of them
// overflows the stack.
void check_dots(std::string_view text, const std::string& path) {
  constexpr int kMost = 64;
  int dots = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"' || c == '\'') {
      i = end_of_string(text, i);
    } else if (c == '#') {
      i = std::min(text.find('\n', i), text.size());
      dots = 0;
    } else if (c == '=' || c == '\n' || c == ',' || c == '{') {
      dots = 0;
    } else if (c == '.' && ++dots > kMost) {
      fail_usage("{}:{}: this key has more than {} dots", path,
                 1 + std::count(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(i), '\n'), kMost);
    }
  }
}

// What to write instead, for people new to TOML: toml++ only says what it expected.
std::string syntax_advice(std::string_view text, std::size_t number) {
  for (; number > 1; --number) {
    text.remove_prefix(std::min(text.find('\n') + 1, text.size()));
  }
  const std::string_view line = trimmed(text.substr(0, text.find_first_of("\n#")));
  const auto equals = line.find('=');
  if (equals == std::string_view::npos) {
    return line.find(':') == std::string_view::npos ? "" : "; TOML has key = value (key: value is YAML, in a file named .yaml)";
  }
  const std::string_view name = trimmed(line.substr(0, equals)), value = trimmed(line.substr(equals + 1));
  if (value.empty() || value.find_first_of("\"'[]{}") != std::string_view::npos || line.size() > 200) {
    return "";
  }
  if (std::string_view("+-.0123456789").find(value.front()) != std::string_view::npos) {
    return "; numbers are written 1000, 0.001 or 1e-3, and text in quotes";
  }
  for (const auto& [word, meaning] : std::to_array<std::pair<std::string_view, std::string_view>>(
           {{"True", "true"}, {"yes", "true"}, {"on", "true"}, {"False", "false"}, {"no", "false"}, {"off", "false"}})) {
    if (value == word) {
      return fmt::format("; write {} = {}", name, meaning);
    }
  }
  return fmt::format("; text needs quotes: {} = {}", name, quote_toml(value));
}

// Nothing unless all elements are text, or all are numbers.
std::optional<Value> list_of(const toml::array& array) {
  std::vector<std::string> texts;
  std::vector<double> numbers;
  for (const toml::node& element : array) {
    if (const auto* text = element.as_string()) {
      texts.push_back(text->get());
    } else if (element.is_number()) {
      numbers.push_back(*element.value<double>());
    } else {
      return std::nullopt;
    }
  }
  if (!texts.empty() && !numbers.empty()) {
    return std::nullopt;
  }
  return numbers.empty() ? Value(std::move(texts)) : Value(std::move(numbers));
}

// Nothing for what no key accepts: dates, times, tables and other lists.
std::optional<Value> value_of(const toml::node& node) {
  if (const auto* flag = node.as_boolean()) {
    return flag->get();
  }
  if (const auto* integer = node.as_integer()) {
    return integer->get();
  }
  if (const auto* number = node.as_floating_point()) {
    return number->get();
  }
  if (const auto* text = node.as_string()) {
    return text->get();
  }
  const auto* array = node.as_array();
  return array != nullptr ? list_of(*array) : std::nullopt;
}

toml::table parse_toml(const std::string& path, const std::string& text) {
  check_dots(text, path);
  try {
    return toml::parse(std::string_view(text), path);
  } catch (const toml::parse_error& error) {
    const auto begin = error.source().begin;
    fail_usage("{}:{}:{}: {}{}", path, begin.line, begin.column, error.description(), syntax_advice(text, begin.line));
  }
}

void set_from_toml(Key& key, const toml::node& node, const std::string& origin) {
  const auto value = value_of(node);
  if (!value) {
    const char* other = node.is_array() ? "a list of mixed or nested values" : "a date or time";
    fail_usage("{}: {}: expected {}, got {}", origin, key.full_name(), expectation(key), node.is_table() ? "a table" : other);
  }
  key.set(*value, origin);
}

void read_toml_section(KeyTable& keys, const std::string& path, const toml::key& section, const toml::node& content) {
  const auto origin_of = [&](const toml::key& key) { return fmt::format("{}:{}", path, key.source().begin.line); };
  keys.require_section(section.str(), origin_of(section));
  if (!content.is_table()) {
    fail_usage("{}: \"{}\" is a section: write [{}] and its keys below", origin_of(section), section.str(), section.str());
  }
  UsageErrors errors;
  for (const auto& entry : *content.as_table()) {
    const std::string origin = origin_of(entry.first);
    if (!keys.ignores(section.str(), entry.first.str())) {
      errors.attempt([&] { set_from_toml(keys.require_key(section.str(), entry.first.str(), origin), entry.second, origin); });
    }
  }
  errors.throw_if_any();
}

void flatten_table(const toml::table& table, const std::string& prefix, ForeignValues& values) {
  for (const auto& [key, node] : table) {
    const std::string name = prefix + std::string(key.str());
    if (node.is_table()) {
      flatten_table(*node.as_table(), name + ".", values);
    } else {
      values[name] = {node.is_string() ? node.as_string()->get() : to_toml(value_of(node).value_or(std::string("...")))};
    }
  }
}

}  // namespace

std::map<std::string, std::string> read_toml_values(const std::string& path, const std::string& text) {
  const toml::table document = parse_toml(path, text);
  std::map<std::string, std::string> values;
  for (const auto& [section, content] : document) {
    if (!content.is_table()) {
      continue;
    }
    for (const auto& [name, node] : *content.as_table()) {
      if (const auto value = value_of(node)) {
        values.emplace(fmt::format("{}.{}", section.str(), name.str()), to_toml(*value));
      }
    }
  }
  return values;
}

std::set<std::string> read_toml_names(const std::string& path, const std::string& text) {
  const toml::table document = parse_toml(path, text);
  std::set<std::string> names;
  for (const auto& [section, content] : document) {
    names.emplace(section.str());
    if (!content.is_table()) {
      continue;
    }
    for (const auto& [name, node] : *content.as_table()) {
      names.insert(fmt::format("{}.{}", section.str(), name.str()));
    }
  }
  return names;
}

void read_toml(KeyTable& keys, const std::string& path, const std::string& text) {
  const toml::table document = parse_toml(path, text);
  UsageErrors errors;
  for (const auto& section : document) {
    if (!keys.ignores(section.first.str())) {
      errors.attempt([&] { read_toml_section(keys, path, section.first, section.second); });
    }
  }
  errors.throw_if_any();
}

ForeignValues flatten_toml(const std::string& path, const std::string& text) {
  ForeignValues values;
  flatten_table(parse_toml(path, text), "", values);
  return values;
}

}  // namespace rhea
