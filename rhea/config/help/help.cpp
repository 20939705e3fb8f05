// The key table as --help shows it.
#include "rhea/config/help/help.h"

#include "rhea/config/child_keys.h"
#include "rhea/config/help/guides.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <sstream>

namespace rhea {
namespace {

constexpr std::ptrdiff_t kMostHelpLines = 45;

// Breaks the text into lines, indenting those after the first. `continuation` ends each line but the last.
std::string hanging(const std::string& text, std::size_t indentation, std::size_t width = kLineWidth,
                    std::string_view continuation = {}) {
  std::istringstream words(text);
  std::string lines;
  std::size_t column = indentation;
  for (std::string word; words >> word; column += word.size()) {
    if (!lines.empty() && column + 1 + word.size() > width) {
      lines += fmt::format("{}\n{}", continuation, std::string(indentation, ' '));
      column = indentation;
    } else if (!lines.empty()) {
      lines += ' ';
      ++column;
    }
    lines += word;
  }
  return lines;
}

std::size_t longest_name(std::span<const Key> keys) {
  std::size_t longest = 0;
  for (const Key& key : keys) {
    longest = std::max(longest, key.name.size());
  }
  return longest;
}

std::string section_help(const SectionHelp& section, std::span<const Key> keys) {
  const std::size_t name_width = longest_name(keys);
  std::string text = fmt::format("\n[{}] {}\n", section.name, hanging(section.help, section.name.size() + 3));
  for (const Key& key : keys) {
    const std::string help =
        fmt::format("{} ({}; default {}{})", key.help, expectation(key), key.default_value, key.default_note);
    text += fmt::format("  {:<{}}  {}\n", key.name, name_width, hanging(help, name_width + 4));
  }
  return text;
}

std::string help_of_keys(const KeyTable& table, const std::vector<Key>& chosen) {
  std::string text;
  for (const SectionHelp& section : table.sections()) {
    std::vector<Key> keys = chosen;
    std::erase_if(keys, [&section](const Key& key) { return key.section != section.name; });
    if (!keys.empty()) {
      text += section_help(section, keys);
    }
  }
  return text;
}

// Returns the word after --help, unless it is a setting, an option or a path.
std::string help_topic(std::span<const std::string> arguments) {
  for (std::size_t i = 1; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    if (asks_for_help(arguments.subspan(i - 1, 1)) && !word.starts_with('-') && word.find_first_of("=/") == std::string::npos) {
      return word;
    }
  }
  return {};
}

std::string help_of_topic(KeyTable& keys, const std::string& topic) {
  std::vector<Key> chosen = keys.keys();
  if (const std::size_t dot = topic.find('.'); dot != std::string::npos) {
    chosen = {keys.require_key(topic.substr(0, dot), topic.substr(dot + 1), "--help")};
  } else {
    keys.require_section(topic, "--help");
    std::erase_if(chosen, [&topic](const Key& key) { return key.section != topic; });
  }
  return help_of_keys(keys, chosen).substr(1);
}

// Returns what a user types to start this program.
std::string typed_command(const Program& program, bool is_rhea_command) {
  if (const char* source = std::getenv("RHEA_RECIPE_SOURCE")) {
    return "rhea run " + std::filesystem::proximate(source).string();
  }
  const std::string_view file = program_invocation_short_name;
  if (file != "rhea" && file != "rhea-" + program.name) {
    return fmt::format("rhea run {}", program_invocation_name);
  }
  return (is_rhea_command ? "rhea " : "rhea run ") + program.name;
}

bool sets_only_keys_of(const KeyTable& keys, std::string_view example) {
  std::istringstream words{std::string(example)};
  for (std::string word; words >> word;) {
    const std::size_t end = word.find('=');
    if (end != std::string::npos && word.find('.') < end && !keys.has_key(word.substr(0, end))) {
      return false;
    }
  }
  return true;
}

// Only `rhea` itself reads MODEL and DATA, and only for its built-in fine-tuning recipes.
bool takes_model_and_data(const KeyTable& keys) {
  return keys.has_key("model.path") && std::string_view(program_invocation_short_name) == "rhea";
}

std::string with_operands(std::string example) {
  for (const std::string_view key : {"model.path=", "dataset.path="}) {
    example.erase(std::min(example.find(key), example.size()), key.size());
  }
  return example;
}

std::string usage_and_examples(const Program& program, const std::string& command, const RecipeGuide& guide, bool has_operands) {
  std::string text = fmt::format("{}: {}\n\nusage: {}{} [OPTIONS] [section.key=value ...]\n", program.name, program.summary,
                                 command, has_operands ? " MODEL DATA" : "");
  text += has_operands ? "MODEL is short for model.path=MODEL, and DATA for dataset.path=DATA.\n" : "";
  text += guide.examples.empty() ? "" : "\n";
  for (const std::string_view example : guide.examples) {
    const std::string shown = has_operands ? with_operands(std::string(example)) : std::string(example);
    text += fmt::format("  {}\n", hanging(fmt::format("{} {}", command, shown), 4, kLineWidth - 2, " \\"));
  }
  return text;
}

std::string default_remark(const Key& key) {
  const std::string_view value = trimmed(key.default_value, "[]\"");
  if (!key.default_note.empty()) {
    return " (default: chosen for the run)";
  }
  return value.empty() ? "" : fmt::format(" (default: {})", value);
}

std::string main_settings_help(const KeyTable& keys, const RecipeGuide& guide) {
  std::size_t width = 0;
  for (const KeyNote& note : guide.main_settings) {
    width = std::max(width, note.key.size());
  }
  std::string text = guide.main_settings.empty() ? "" : "\nMain settings:\n";
  for (const KeyNote& note : guide.main_settings) {
    if (const auto key = std::ranges::find(keys.keys(), note.key, &Key::full_name); key != keys.keys().end()) {
      text += fmt::format("  {:<{}}  {}{}\n", note.key, width, note.text, default_remark(*key));
    }
  }
  return text;
}

// Explains the keys that a recipe adds to a built-in one, or only names them if that takes too many lines.
std::string added_keys_help(const KeyTable& keys, const RecipeGuide& guide, std::ptrdiff_t most_lines) {
  std::vector<Key> added = keys.keys();
  std::erase_if(added, [&guide](const Key& key) { return guide.keys.contains(key.full_name()); });
  std::string names;
  for (const Key& key : added) {
    names += key.full_name() + " ";
  }
  for (const std::string& text : {help_of_keys(keys, added), "\nThis recipe adds:\n  " + hanging(names, 2) + "\n"}) {
    if (std::ranges::count(text, '\n') <= most_lines) {
      return text;
    }
  }
  return {};
}

std::string options_help(const KeyTable& keys, const HelpOptions& options) {
  std::string text = "\nOptions:\n  --config CONFIG  a .toml or .yaml file, or a name from rhea ls; settings override it\n";
  const bool trains = keys.has_section("parallelism");
  if (trains && !options.has_one_process) {
    text += "  --nproc N        train with N processes (ranks) on this machine\n";
  }
  if (trains) {
    text += "  --verbose        show every line of the run's log on the terminal\n";
  } else if (keys.has_section("task")) {
    text += "  --verbose        show all scores on the terminal\n";
  }
  std::string sections = "the settings of one section:";
  for (const SectionHelp& section : keys.sections()) {
    sections += " " + section.name + ",";
  }
  sections.pop_back();
  const std::string option = "  --help SECTION   ";
  return text + option + hanging(sections, option.size()) + "\n  --help-all       all settings\n";
}

}  // namespace

std::string requested_help(KeyTable& keys, const Program& program, std::span<const std::string> arguments,
                           const HelpOptions& options) {
  KeyTable applicable = applicable_keys(keys, options.own_rules);
  for (const Key& key : applicable.keys()) {
    if (const std::string_view note = child_run_note(keys, key); !note.empty()) {
      applicable.require_key(key.section, key.name, "").help += fmt::format(". {}", note);
    }
  }
  if (const std::string topic = help_topic(arguments); !topic.empty()) {
    return help_of_topic(applicable, topic);
  }
  RecipeGuide guide = guide_for(keys);
  if (guide.name.empty() && keys.has_section("optimizer")) {
    guide = own_trainer_guide();
  }
  std::erase_if(guide.examples, [&applicable](std::string_view example) { return !sets_only_keys_of(applicable, example); });
  std::string text(options.usage);
  if (text.empty()) {
    text = usage_and_examples(program, typed_command(program, guide.name == program.name), guide, takes_model_and_data(keys));
  }
  const std::string end = options_help(applicable, options);
  if (std::ranges::count(arguments, "--help-all") > 0) {
    return text + end + "\nWrite section.key=VALUE or --section.key VALUE, and a list as a,b. The last value counts.\n" +
           help_of_keys(applicable, applicable.keys());
  }
  text += main_settings_help(applicable, guide);
  return text + added_keys_help(applicable, guide, kMostHelpLines - std::ranges::count(text + end, '\n')) + end;
}

}  // namespace rhea
