#include "rhea/config/run_config.h"

#include "rhea/config/file_readers.h"
#include "rhea/config/parse.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/files.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Patterns are paths too; names (of a template) and URLs are not.
std::string absolute(const std::string& path) {
  const bool is_path = fs::exists(path) || path.find_first_of("/*?[") != std::string::npos;
  const bool is_address = path.find("://") != std::string::npos;
  return is_path && !is_address ? fs::absolute(path).lexically_normal().string() : path;
}

std::string saved_value(const Key& key) {
  if (key.saved == Saved::kPathOrName) {
    const std::string& text = *std::get<std::string*>(key.field);
    return to_toml(Value(fs::exists(text) ? absolute(text) : text));
  }
  if (key.saved == Saved::kAbsolutePath || key.saved == Saved::kPathOrList) {
    if (auto* const* path = std::get_if<std::string*>(&key.field)) {
      return to_toml(Value(absolute(**path)));
    }
    if (auto* const* paths = std::get_if<std::vector<std::string>*>(&key.field)) {
      std::vector<std::string> texts;
      std::transform((*paths)->begin(), (*paths)->end(), std::back_inserter(texts), absolute);
      if (key.saved == Saved::kPathOrList && texts.size() < 2) {
        return to_toml(Value(texts.empty() ? "" : texts.front()));
      }
      return to_toml(Value(texts));
    }
  }
  return to_toml(key.field);
}

std::string_view section_of(std::string_view name) {
  return name.substr(0, name.find('.'));
}

// Returns the name and TOML text of each section, in order of first appearance.
std::vector<std::pair<std::string, std::string>> section_texts(const std::vector<Setting>& settings) {
  std::vector<std::pair<std::string, std::string>> sections;
  for (const Setting& setting : settings) {
    const std::string_view name = section_of(setting.name);
    auto section = std::ranges::find_if(sections, [name](const auto& entry) { return entry.first == name; });
    if (section == sections.end()) {
      section = sections.emplace(section, name, fmt::format("[{}]\n", name));
    }
    section->second += fmt::format("{} = {}\n", setting.name.substr(name.size() + 1), setting.value);
  }
  return sections;
}

std::string text_of(const std::vector<Setting>& settings) {
  std::string text;
  for (const auto& [name, section] : section_texts(settings)) {
    text += (text.empty() ? "" : "\n") + section;
  }
  return text;
}

}  // namespace

std::string to_toml(const KeyTable& keys) {
  std::vector<Setting> settings;
  for (const Key& key : keys.keys()) {
    settings.push_back({.name = key.full_name(), .value = to_toml(key.field), .default_value = key.default_value});
  }
  return text_of(settings);
}

void read_saved_keys(KeyTable& keys, const RunSpec& saved) {
  const fs::path& path = saved.config.path;
  apply_settings(keys, saved.implied);
  keys.allow_other_keys();
  read_config_file(keys, saved.config);
  for (const std::string& name : read_config_names(saved.config)) {
    const std::string_view section = section_of(name);
    const auto was_read = [section](const Key& key) { return key.section == section && key.is_given; };
    if (name != section && keys.has_section(section) && std::ranges::none_of(keys.keys(), was_read)) {
      keys.require_key(section, name.substr(section.size() + 1), path.string());  // throws
    }
  }
}

std::vector<Setting> settings_of(const KeyTable& keys) {
  std::vector<Setting> settings;
  for (const Key& key : keys.keys()) {
    if (key.saved != Saved::kNever) {
      settings.push_back({key.full_name(), saved_value(key), key.default_value, key.affects});
    }
  }
  return settings;
}

std::vector<Setting> settings_of(const TrainConfig& config) {
  std::vector<Setting> settings = settings_of(keys_of(config));
  for (const Setting& parsed : config.job.invocation.settings) {
    const auto known = std::ranges::find(settings, parsed.name, &Setting::name);
    if (known == settings.end()) {
      settings.push_back(parsed);
    } else {
      known->default_value = parsed.default_value;  // keys_of() takes the present value for the default
    }
  }
  return settings;
}

std::string describe_own_settings(const TrainConfig& config) {
  const KeyTable declared = keys_of(config);
  std::string lines;
  for (const Setting& setting : config.job.invocation.settings) {
    const bool is_learned = setting.affects == Affects::kTraining || setting.affects == Affects::kLength;
    const bool is_path = setting.value.starts_with("\"/") || setting.value.starts_with("[\"/");
    if (is_learned && !is_path && !declared.has_key(setting.name)) {
      lines += fmt::format("{} = {}\n", setting.name, setting.value);
    }
  }
  return lines;
}

std::string saved_command(const ConfigFile& config) {
  constexpr std::string_view kComment = "# ";
  const std::string& text = config.text;
  if (!text.starts_with(kComment)) {
    return {};
  }
  return text.substr(kComment.size(), text.find_first_of("\r\n") - kComment.size());
}

KeyTable keys_of(const TrainConfig& config) {
  KeyTable keys;
  const_cast<TrainConfig&>(config).declare(keys);  // a table can also set the fields; this one does not
  return keys;
}

std::string run_config_text(const TrainConfig& config, const Setting& corrected) {
  const std::string& command = config.job.invocation.command;
  const std::string comment = command.empty() ? "" : fmt::format("# {}\n\n", command);
  std::vector<Setting> settings = settings_of(config);
  if (const auto found = std::ranges::find(settings, corrected.name, &Setting::name); found != settings.end()) {
    found->value = corrected.value;
  }
  return comment + text_of(settings);
}

ValueOrigin origin_of(const Key& key) {
  if (!key.is_given) {
    return to_toml(key.field) == key.default_value ? ValueOrigin::kDefault : ValueOrigin::kDerived;
  }
  if (key.origin == "command line") {
    return ValueOrigin::kCommandLine;
  }
  const fs::path file = key.origin.substr(0, key.origin.rfind(':'));
  return run_folder_of(file) ? ValueOrigin::kSavedRun : ValueOrigin::kFile;
}

bool is_asked_for(const KeyTable& keys, std::string_view name) {
  return std::ranges::any_of(keys.keys(), [name](const Key& key) {
    return key.is_given && key.full_name() == name && origin_of(key) != ValueOrigin::kSavedRun;
  });
}

void note_invocation(const KeyTable& keys, const std::string& program) {
  if (keys.origins() != nullptr) {
    for (const Key& key : keys.keys()) {
      (*keys.origins())[key.full_name()] = origin_of(key);
    }
  }
  Invocation* invocation = keys.invocation();
  if (invocation == nullptr) {
    return;
  }
  const char* command = std::getenv("RHEA_COMMAND");
  invocation->command = command != nullptr ? command : program;
  invocation->settings = settings_of(keys);
  if (const char* source = std::getenv("RHEA_RECIPE_SOURCE"); source != nullptr && fs::exists(source)) {
    invocation->source = read_file(source);
  }
}

bool holds_out_examples(const ValidationConfig& validation) {
  return validation.enable && validation.path.empty() && validation.split.empty();
}

bool changes_learning(const Key& key) {
  return key.affects == Affects::kTraining || key.affects == Affects::kLength;
}

std::optional<fs::path> run_folder_of(const fs::path& config) {
  if (config.filename() != "config.toml") {
    return std::nullopt;
  }
  fs::path folder = config.has_parent_path() ? config.parent_path() : fs::path(".");
  if (fs::exists(folder / "index.json")) {  // a checkpoint's
    folder = fs::absolute(folder).lexically_normal().parent_path().parent_path();
  }
  return fs::exists(folder / "metrics.jsonl") ? std::optional(folder) : std::nullopt;
}

void adopt_run_folder(KeyTable& keys, const fs::path& config) {
  const auto folder = run_folder_of(config);
  if (!folder || !keys.has_key("job.dump_folder")) {
    return;
  }
  keys.require_key("job", "dump_folder", config.string()).set(folder->string(), config.string());
  for (const Key& key : keys.keys()) {
    if (key.saved == Saved::kNever) {
      keys.require_key(key.section, key.name, "").set_from_text(key.default_value, "");
    }
  }
}

}  // namespace rhea
