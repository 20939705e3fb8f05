#include "rhea/config/changed_settings.h"

#include "rhea/config/free_text.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace rhea {
namespace {

// Reads the values through the config's own keys, which gives missing ones their defaults.
SavedSettings saved_settings(SavedSettings settings, const TrainConfig& config) {
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    settings.erase(key.full_name());
  }
  for (const Setting& setting : settings_of(keys)) {
    settings[setting.name] = setting.value;
  }
  return settings;
}

bool is_same_in_effect(const ChangedSetting& change) {
  // A saved config may lack job.recipe, and may name the format "chat" that "auto" detects.
  const bool was_unnamed = change.name == "job.recipe" && change.old_value == R"("")";
  const bool was_chat = change.name == "dataset.format" && change.value == R"("auto")" && change.old_value == R"("chat")";
  return was_unnamed || was_chat || change.name == "job.dump_folder";
}

}  // namespace

ChangedSettings compare_settings(const SavedSettings& saved, std::span<const Setting> now) {
  ChangedSettings changes;
  SavedSettings dropped = saved;
  for (const Setting& setting : now) {
    const auto found = saved.find(setting.name);
    const std::string& old_value = found == saved.end() ? setting.default_value : found->second;
    if (setting.value != old_value) {
      changes.push_back({setting.name, setting.value, old_value, setting.affects});
    }
    dropped.erase(setting.name);
  }
  for (const auto& [name, old_value] : dropped) {
    changes.push_back({.name = name, .value = "", .old_value = old_value});
  }
  return changes;
}

ChangedSettings changed_settings(const std::filesystem::path& saved, const TrainConfig& now) {
  const auto before = now.with_defaults();
  const auto spec = saved_run(now.job, saved);
  read_saved_config(*before, *spec);
  ChangedSettings changes = compare_settings(saved_settings(spec->settings, *before), settings_of(now));
  std::erase_if(changes, is_same_in_effect);
  const bool changes_split = holds_out_examples(before->validation) != holds_out_examples(now.validation);
  for (ChangedSetting& change : changes) {
    if (changes_split && change.affects == Affects::kResults && change.name.starts_with("validation.")) {
      change.affects = Affects::kTraining;
    }
  }
  return changes;
}

ChangedSettings affecting(ChangedSettings changes, std::initializer_list<Affects> effects) {
  std::erase_if(changes, [effects](const ChangedSetting& change) { return std::ranges::count(effects, change.affects) == 0; });
  return changes;
}

std::string describe(const ChangedSettings& changes) {
  std::string text;
  for (const ChangedSetting& change : changes) {
    text += text.empty() ? "" : ", ";
    const std::string_view old_value = value_for_message(change.name, change.old_value);
    if (change.value.empty()) {
      text += fmt::format("no {} (was {})", change.name, old_value);
    } else {
      text += fmt::format("{} = {} (was {})", change.name, value_for_message(change.name, change.value), old_value);
    }
  }
  return text;
}

std::string changes_of_model(const TrainConfig& before, const TrainConfig& now, std::string_view otherwise) {
  SavedSettings saved;
  for (const Setting& setting : settings_of(before)) {
    saved[setting.name] = setting.value;
  }
  ChangedSettings changes = compare_settings(saved, settings_of(now));
  std::erase_if(changes, [](const ChangedSetting& change) {
    return !change.name.starts_with("model.") && !change.name.starts_with("adapter.");
  });
  return changes.empty() ? std::string(otherwise) : describe(changes);
}

std::string differences(const std::string& own, const std::string& others, std::string_view place_of_own) {
  const auto values_of = [](const std::string& text) {
    std::map<std::string, std::string> values;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
      const std::size_t sign = std::min(line.find(" = "), line.size());
      values[line.substr(0, sign)] = line.substr(std::min(sign + 3, line.size()));
    }
    return values;
  };
  auto here = values_of(own), there = values_of(others);
  std::string text;
  for (const auto& [key, value] : there) {
    here.try_emplace(key, "not a setting");
  }
  for (const auto& [key, value] : here) {
    const std::string& other = there.try_emplace(key, "not a setting").first->second;
    if (value != other) {
      text += fmt::format("{}{} = {} ({} {})", text.empty() ? "" : ", ", key, value_for_message(key, other), place_of_own,
                          value_for_message(key, value));
    }
  }
  return text;
}

}  // namespace rhea
