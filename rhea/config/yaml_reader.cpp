#include "rhea/config/file_readers.h"
#include "rhea/config/help/usage_errors.h"
#include "rhea/config/key_table.h"
#include "rhea/config/text_value.h"
#include "rhea/config/translate/translation.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/yaml.h>

#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace rhea {
namespace {

using YamlEntry = std::pair<YAML::Node, YAML::Node>;

std::string place(const std::string& path, const YAML::Node& node) {
  return fmt::format("{}:{}", path, node.Mark().line + 1);
}

std::string name_of(const YAML::Node& node, const std::string& origin, std::string_view what) {
  if (!node.IsScalar()) {
    fail_usage("{}: expected the name of {}, got {}", origin, what, node.IsNull() ? "nothing" : "a list or a map");
  }
  return node.Scalar();
}

std::vector<std::string> elements_of(const YAML::Node& list, const Key& key, const std::string& origin) {
  std::vector<std::string> elements;
  for (const YAML::Node& element : list) {
    if (!element.IsScalar()) {
      fail_usage("{}: {}: expected {}, got a nested list or map", origin, key.full_name(), expectation(key));
    }
    elements.push_back(element.Scalar());
  }
  return elements;
}

void read_yaml_key(KeyTable& keys, const std::string& path, const std::string& section, const YamlEntry& entry,
                   std::set<std::string>& seen) {
  const YAML::Node& value = entry.second;
  const std::string origin = place(path, entry.first);
  const std::string name = name_of(entry.first, origin, "a key");
  if (keys.ignores(section, name)) {
    return;
  }
  Key& key = keys.require_key(section, name, origin);
  if (!seen.insert(name).second) {
    fail_usage("{}: {} is set twice", origin, key.full_name());
  }
  if (value.IsSequence()) {
    key.set(list_from_texts(elements_of(value, key, origin), key.field), origin);
  } else if (!value.IsScalar()) {
    fail_usage("{}: {}: expected {}, got {}", origin, key.full_name(), expectation(key), value.IsNull() ? "nothing" : "a map");
  } else if (value.Tag() == "!" || value.Tag() == "tag:yaml.org,2002:str") {  // quoted: text, whatever it looks like
    key.set(value.Scalar(), origin);
  } else {
    key.set_from_text(value.Scalar(), origin);
  }
}

void read_section(KeyTable& keys, const std::string& path, const std::string& section, const YAML::Node& node) {
  std::set<std::string> seen;
  UsageErrors errors;
  for (const auto& entry : node) {
    errors.attempt([&] { read_yaml_key(keys, path, section, entry, seen); });
  }
  errors.throw_if_any();
}

// Whether the text has more than comments. Refuses a second document, which yaml-cpp would ignore.
bool has_content(const std::string& path, const std::string& text) {
  std::istringstream lines(text);
  bool found = false, ended = false;
  int number = 1;
  for (std::string line; std::getline(lines, line); ++number) {
    const bool is_end = line.starts_with("..."), is_start = line.starts_with("---");
    const std::string_view content = trimmed(line);
    const bool is_content = !is_end && !content.empty() && content != "---" && content[0] != '#' && content[0] != '%';
    if ((found && is_start) || (ended && is_content)) {
      fail_usage("{}:{}: a second YAML document begins here; expected only one", path, number);
    }
    found = found || is_content;
    ended = ended || is_end;
  }
  return found;
}

void read_top_level_entry(KeyTable& keys, const std::string& path, const YamlEntry& entry, std::set<std::string>& seen) {
  const YAML::Node& content = entry.second;
  const std::string origin = place(path, entry.first);
  const std::string section = name_of(entry.first, origin, "a section");
  if (keys.ignores(section)) {
    return;
  }
  if (const auto meant = keys.keys_named(section); !meant.empty() && !content.IsMap() && !keys.has_section(section)) {
    const std::string& key = meant.front();
    fail_usage("{}: \"{}\" is outside any section: write {} indented below {}:", origin, section, key.substr(key.find('.') + 1),
               key.substr(0, key.find('.')));
  }
  keys.require_section(section, origin);
  if (!seen.insert(section).second) {
    fail_usage("{}: section \"{}\" appears twice", origin, section);
  }
  if (!content.IsNull() && !content.IsMap()) {
    fail_usage("{}: \"{}\" is a section: write its keys indented below it", origin, section);
  }
  read_section(keys, path, section, content);
}

void read_document(KeyTable& keys, const std::string& path, const YAML::Node& document) {
  std::set<std::string> seen;
  UsageErrors errors;
  for (const auto& entry : document) {
    errors.attempt([&] { read_top_level_entry(keys, path, entry, seen); });
  }
  errors.throw_if_any();
}

// Calls use(document) unless the text is empty.
void with_document(const std::string& path, const std::string& text, const std::function<void(const YAML::Node&)>& use) {
  if (!has_content(path, text)) {
    return;
  }
  try {
    const YAML::Node document = YAML::Load(text);
    if (!document.IsMap()) {
      fail_usage("{}:1: expected sections such as \"training:\", got {}", path,
                 document.IsSequence() ? "a list"
                 : document.IsScalar() ? "a single value"
                                       : "nothing");
    }
    use(document);
  } catch (const YAML::DeepRecursion& error) {
    fail_usage("{}:{}: nested too deeply", path, error.mark.line + 1);
  } catch (const YAML::Exception& error) {
    fail_usage("{}:{}:{}: {}", path, error.mark.line + 1, error.mark.column + 1, error.msg);
  }
}

// Aliases can make a small file endless, hence `nodes_left`.
void flatten_node(const YAML::Node& node, const std::string& name, ForeignValues& values, int& nodes_left) {
  constexpr std::size_t kLongestName = 300;
  if (--nodes_left < 0 || name.size() > kLongestName) {
    throw YAML::Exception(node.Mark(), "too many or too deeply nested values");
  }
  const std::string prefix = name.empty() ? "" : name + ".";
  if (node.IsScalar()) {
    values[name].push_back(node.Scalar());
  }
  int index = 0;
  for (const auto& entry : node) {
    if (!node.IsMap()) {
      flatten_node(entry, entry.IsScalar() ? name : prefix + std::to_string(index++), values, nodes_left);
    } else if (entry.first.Scalar().empty() || entry.first.Scalar() == "<<" || !node[entry.first.Scalar()].is(entry.second)) {
      throw YAML::Exception(entry.first.Mark(),
                            entry.first.Scalar() == "<<"
                                ? "write out the keys that << merges"
                                : fmt::format("expected a plain key that is set once, got {:?}", entry.first.Scalar()));
    } else {
      flatten_node(entry.second, prefix + entry.first.Scalar(), values, nodes_left);
    }
  }
}

}  // namespace

void read_yaml(KeyTable& keys, const std::string& path, const std::string& text) {
  with_document(path, text, [&](const YAML::Node& document) { read_document(keys, path, document); });
}

std::set<std::string> read_yaml_names(const std::string& path, const std::string& text) {
  std::set<std::string> names;
  with_document(path, text, [&](const YAML::Node& document) {
    for (const auto& section : document) {
      names.insert(section.first.Scalar());
      if (!section.second.IsMap()) {
        continue;
      }
      for (const auto& key : section.second) {
        names.insert(section.first.Scalar() + "." + key.first.Scalar());
      }
    }
  });
  return names;
}

ForeignValues flatten_yaml(const std::string& path, const std::string& text) {
  ForeignValues values;
  int nodes_left = 5000;
  with_document(path, text, [&](const YAML::Node& document) { flatten_node(document, "", values, nodes_left); });
  return values;
}

}  // namespace rhea
