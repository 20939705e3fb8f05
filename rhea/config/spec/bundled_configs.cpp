#include "rhea/config/spec/bundled_configs.h"

#include "rhea/config/run_config.h"
#include "rhea/config/shipped_files.h"
#include "rhea/config/train_config.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/process/outcome.h"

#include <algorithm>
#include <ranges>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Returns "llama3/small", or nothing for a file of the user's, as those in the working directory's configs/ are.
std::string bundled_name(const fs::path& file) {
  for (const fs::path& folder : share_folders()) {
    std::error_code ignored;
    fs::path name = fs::relative(file, folder / "configs", ignored);
    if (folder.is_absolute() && !name.empty() && *name.begin() != "..") {
      return name.replace_extension().string();
    }
  }
  return {};
}

ConfigHashes hash_bundled_configs(std::span<const ConfigFile> files) {
  ConfigHashes hashes;
  for (const ConfigFile& file : files) {
    if (const std::string name = bundled_name(file.path); !name.empty()) {
      hashes[name] = xxh64(file.text);
    }
  }
  return hashes;
}

bool is_set_by_user(const Key& key) {
  if (origin_of(key) == ValueOrigin::kFile) {
    return bundled_name(key.origin.substr(0, key.origin.rfind(':'))).empty();
  }
  return key.is_given;
}

// Replicas share the checkpoints of their job's folder, and each saves the same settings in a folder of its own.
std::shared_ptr<const RunSpec> run_to_continue(const TrainConfig& config) {
  const fs::path folder = config.job.dump_folder;
  if (names_in(folder / config.checkpoint.folder).empty()) {
    return nullptr;
  }
  auto saved = find_saved_run(config.job, folder);
  for (const std::string& name : names_in(folder)) {
    if (saved == nullptr && name.starts_with("replica-") && fs::is_directory(folder / name)) {
      saved = find_saved_run(config.job, folder / name);
    }
  }
  return saved;
}

// Returns the keys whose values differ from the run's, before their defaults are resolved.
std::vector<Key> keys_unlike_run(const KeyTable& keys, const RunSpec& saved) {
  const ChangedSettings changes = compare_settings(saved.settings, settings_of(keys));
  std::vector<Key> unlike = keys.keys();
  std::erase_if(unlike, [&](const Key& key) { return std::ranges::count(changes, key.full_name(), &ChangedSetting::name) == 0; });
  return unlike;
}

// Tells whether the user has turned to another config. Where the run names none, only its model and its data can tell.
bool names_other_config(const ConfigHashes& hashes, const KeyTable& keys, const RunSpec& saved) {
  if (saved.bundled_configs && !saved.bundled_configs->empty()) {
    return !std::ranges::equal(std::views::keys(hashes), std::views::keys(*saved.bundled_configs));
  }
  return std::ranges::any_of(keys_unlike_run(keys, saved), [](const Key& key) {
    const bool identifies_run = key.section == "model" || key.full_name() == "adapter.kind" || key.full_name() == "dataset.path";
    return identifies_run && key.is_given && !is_set_by_user(key);
  });
}

// A finished run must reject a config that was edited for the next experiment, instead of passing for its result. One that
// was trained without a bundled config has none that an upgrade could have changed.
bool may_be_next_experiment(const KeyTable& keys, const RunSpec& saved) {
  const auto outcome = read_outcome(saved.config.path.parent_path() / kOutcomeName);
  const auto is_new_limit = [](const Key& key) { return key.affects == Affects::kLength && is_set_by_user(key); };
  if (!saved.bundled_configs || !outcome || outcome->ending != Ending::kFinished) {
    return false;
  }
  return saved.bundled_configs->empty() || std::ranges::none_of(keys_unlike_run(keys, saved), is_new_limit);
}

// Replicas differ in their own section, and those of DiLoCo save the batch size of a whole round.
bool can_take_saved_value(const Key& key, const RunSpec& saved) {
  if (key.full_name() == "training.global_batch_size") {
    const std::string sync_steps = saved.setting("fault_tolerance.sync_steps");
    return sync_steps.empty() || sync_steps == "1";
  }
  return key.saved != Saved::kNever && key.section != "fault_tolerance";
}

bool stays_with_run(const Key& key, const RunSpec& saved) {
  const bool matters = key.affects != Affects::kNothing || key.section == "training" || key.section == "validation";
  const bool is_known = key.is_given || saved.settings.contains(key.full_name());
  return matters && is_known && can_take_saved_value(key, saved) && !is_set_by_user(key);
}

std::string value_in_run(const Key& key, const RunSpec& saved) {
  return saved.settings.contains(key.full_name()) ? saved.setting(key.full_name()) : key.default_value;
}

// Returns the settings that the command would have changed.
SavedSettings keep_settings_of_run(KeyTable& keys, const RunSpec& saved) {
  SavedSettings kept;
  for (const Key& key : keys_unlike_run(keys, saved)) {
    if (stays_with_run(key, saved) && (key.is_given || !saved.derived.contains(key.full_name()))) {
      kept[key.full_name()] = value_in_run(key, saved);
    }
  }
  std::string toml;
  for (const Key& key : keys.keys()) {
    if (stays_with_run(key, saved)) {
      toml += fmt::format("{} = {}\n", key.full_name(), value_in_run(key, saved));
    }
  }
  read_toml(keys, saved.config.path.string(), toml);
  return kept;
}

}  // namespace

BundledConfigs reconcile_bundled_configs(const TrainConfig& config, KeyTable& keys, std::span<const ConfigFile> files) {
  const ConfigHashes hashes = hash_bundled_configs(files);
  const auto saved = run_to_continue(config);
  if (saved == nullptr || saved->bundled_configs == hashes) {
    return {.hashes = hashes};
  }
  if (hashes.empty()) {
    return {.hashes = saved->bundled_configs};
  }
  if (names_other_config(hashes, keys, *saved) || may_be_next_experiment(keys, *saved)) {
    return {.hashes = hashes};
  }
  return {.hashes = saved->bundled_configs, .kept = keep_settings_of_run(keys, *saved)};
}

}  // namespace rhea
