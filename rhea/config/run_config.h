// The config.toml that a run saves in its folder and in each checkpoint. Starting from it resumes the run, even if the folder was
// moved.
#pragma once

#include "rhea/config/key_table.h"

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct ConfigFile;
struct RunSpec;
struct TrainConfig;
struct ValidationConfig;

// The copy of a recipe that `rhea run` compiled, in the run folder and in each checkpoint.
inline constexpr const char* kRecipeSourceName = "recipe.cpp";

// The text of the file: how the run was started, as a comment, then all sections, including those that a recipe adds.
// `corrected` replaces the value of one key.
std::string run_config_text(const TrainConfig& config, const Setting& corrected = {});

// Reads the keys that the table has from a saved config, whichever recipe or release wrote it. Throws UsageError for a bad value,
// and for a section that shares only its name with the table's, as the [model] sections of pretrain and finetune do.
void read_saved_keys(KeyTable& keys, const RunSpec& saved);

template <class Config>
void read_saved_config(Config& config, const RunSpec& saved) {
  KeyTable keys;
  config.declare(keys);
  read_saved_keys(keys, saved);
}

// Returns the settings that a run saves.
std::vector<Setting> settings_of(const KeyTable& keys);
// Also returns those that the recipe has declared beside the config's.
std::vector<Setting> settings_of(const TrainConfig& config);
// Returns "section.key = value" on a line for each of those added keys that changes what is learned. Paths are left out, since
// machines may differ in them.
std::string describe_own_settings(const TrainConfig& config);

// Returns the command that started the run of this config.toml, such as "rhea run pretrain"; empty if it does not say.
std::string saved_command(const ConfigFile& config);

// All keys of the configuration, for reading only.
KeyTable keys_of(const TrainConfig& config);

// The folder of the run that a config.toml belongs to; nothing for other configurations.
std::optional<std::filesystem::path> run_folder_of(const std::filesystem::path& config);

// Call it after reading the table from `config`. If that belongs to a run, job.dump_folder becomes the run's present folder, and
// keys that apply to a single start, if the file has any, get their defaults.
void adopt_run_folder(KeyTable& keys, const std::filesystem::path& config);

// A run's config.toml gives every key, whether the user has chosen it or not, so it is an origin of its own.
ValueOrigin origin_of(const Key& key);
// Tells whether the key is given, and not just by a run's config.toml.
bool is_asked_for(const KeyTable& keys, std::string_view name);

// Tells whether validation takes a share of the training data.
bool holds_out_examples(const ValidationConfig& validation);

// Whether a run with another value of this key learns something else.
bool changes_learning(const Key& key);

}  // namespace rhea
