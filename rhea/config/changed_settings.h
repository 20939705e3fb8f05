// Compares the settings of a run with those that it saved earlier.
#pragma once

#include "rhea/config/key_table.h"

#include <filesystem>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct TrainConfig;

// Values as TOML, by section.key.
using SavedSettings = std::map<std::string, std::string>;

struct ChangedSetting {
  std::string name;
  std::string value;  // empty: the recipe no longer has the key
  std::string old_value;
  Affects affects = Affects::kTraining;
};
using ChangedSettings = std::vector<ChangedSetting>;

// Matches keys by name. A key that was not saved had its default, and one that was dropped is taken to affect training.
ChangedSettings compare_settings(const SavedSettings& saved, std::span<const Setting> now);

// Compares a config with the config.toml of a run or checkpoint, except for job.dump_folder, since a run may move.
ChangedSettings changed_settings(const std::filesystem::path& saved, const TrainConfig& now);

// Returns the changes with one of these effects.
ChangedSettings affecting(ChangedSettings changes, std::initializer_list<Affects> effects);

// Returns "optimizer.lr = 0.0003 (was 0.0008), training.steps = 8 (was 6)".
std::string describe(const ChangedSettings& changes);

// Describes the keys of [model] and [adapter] that differ, or returns `otherwise` if none does.
std::string changes_of_model(const TrainConfig& before, const TrainConfig& now, std::string_view otherwise);

// "optimizer.lr = 0.0008 (here 0.0001)" for each line in which the settings of another rank or replica differ.
std::string differences(const std::string& own, const std::string& others, std::string_view place_of_own = "here");

}  // namespace rhea
