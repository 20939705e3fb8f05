#include "rhea/config/spec/run_spec.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/spec/migrate.h"
#include "rhea/config/spec/recipe_files.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/storage.h"

#include <sys/stat.h>

namespace rhea {
namespace {

// A config.toml gives every key, so what a resume takes from it is as derived as it was before.
SavedSettings derived_settings(const JobConfig& job) {
  const auto saved = find_saved_run(job, job.dump_folder);
  SavedSettings before = saved != nullptr ? saved->derived : SavedSettings();
  SavedSettings derived;
  for (const Setting& setting : job.invocation.settings) {
    const ValueOrigin origin = job.origins.contains(setting.name) ? job.origins.at(setting.name) : ValueOrigin::kFile;
    const bool is_default_rate = origin == ValueOrigin::kDefault && setting.name == "optimizer.lr";
    const bool was_derived = origin == ValueOrigin::kSavedRun && before[setting.name] == setting.value;
    if (origin == ValueOrigin::kDerived || is_default_rate || was_derived) {
      derived[setting.name] = setting.value;
    }
  }
  return derived;
}

// Whoever reads a classifier's run as any other fine-tune's would take other defaults for these.
SavedSettings settings_without_classifier_keys() {
  return {{"adapter.kind", R"("none")"},
          {"validation.enable", "false"},
          {"dataset.format", R"("auto")"},
          {"dataset.packing", R"("greedy")"},
          {"dataset.overlong", R"("auto")"}};
}

}  // namespace

std::string RunSpec::setting(const std::string& name) const {
  return settings.contains(name) ? settings.at(name) : "";
}

RunSpec read_run_spec(const std::filesystem::path& config_toml) {
  RunSpec spec{.config = load_config_file(config_toml)};
  const bool is_saved = config_toml.filename() == "config.toml" && path_exists(config_toml.parent_path() / kRunSpecName);
  if (is_saved && spec.config.text.empty()) {
    fail("{} is empty. Replace it with the copy in one of the run's checkpoints, or delete it if there are none",
         config_toml.string());
  }
  read_stored_run(spec);
  if (spec.settings.contains("classifier.prompt_rows")) {
    spec.implied = settings_without_classifier_keys();
  }
  return spec;
}

std::shared_ptr<const RunSpec> SavedRuns::read(const std::filesystem::path& config_toml) {
  struct stat file = {};
  if (stat(config_toml.c_str(), &file) != 0) {
    return std::make_shared<const RunSpec>(read_run_spec(config_toml));  // which says why
  }
  auto& spec = specs_[fmt::format("{} {} {} {}.{}", std::filesystem::weakly_canonical(config_toml).string(), file.st_ino,
                                  file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec)];
  if (spec == nullptr) {
    spec = std::make_shared<const RunSpec>(read_run_spec(config_toml));
  }
  return spec;
}

std::shared_ptr<SavedRuns> saved_runs_of(const JobConfig& job) {
  return job.saved_runs != nullptr ? job.saved_runs : std::make_shared<SavedRuns>();
}

std::shared_ptr<const RunSpec> saved_run(const JobConfig& job, const std::filesystem::path& config_toml) {
  return saved_runs_of(job)->read(config_toml);
}

std::shared_ptr<const RunSpec> find_saved_run(const JobConfig& job, const std::filesystem::path& folder) {
  if (!path_exists(folder / "config.toml")) {
    return nullptr;
  }
  try {
    return saved_run(job, folder / "config.toml");
  } catch (const UsageError&) {
    return nullptr;
  }
}

SavedSettings settings_beside_seed(const RunSpec& spec) {
  SavedSettings settings = spec.settings;
  PretrainConfig pretrain;
  FinetuneConfig finetune;
  for (const KeyTable& keys : {key_table_of(pretrain), key_table_of(finetune)}) {
    for (const Key& key : keys.keys()) {
      if (key.affects == Affects::kResults || key.affects == Affects::kNothing) {
        settings.erase(key.full_name());
      }
    }
  }
  std::erase_if(settings, [&spec](const auto& entry) {
    const std::string& name = entry.first;
    return spec.derived.contains(name) || name == "debug.seed" || name.starts_with("job.");
  });
  if (!spec.data_starts.empty() && settings.contains("training.local_batch_size") &&
      settings.contains("training.global_batch_size")) {
    settings.erase("training.local_batch_size");  // what it means depends on the ranks
    settings["training.global_batch_size"] = std::to_string(spec.data_starts.back().global_batch_size);
  }
  settings[kRecipeChange] = spec.recipe;
  return settings;
}

RunSpec starting_spec(const TrainConfig& config) {
  RunSpec spec{.derived = derived_settings(config.job), .data = spec_of(config.dataset)};
  spec.recipe = recipe_identity();
  spec.bundled_configs = saved_runs_of(config.job)->bundled_configs().hashes;
  const auto saved = find_saved_run(config.job, config.job.dump_folder);
  for (const std::string& own : config.dataset.path) {  // a resume counts the run's own files as earlier ones too
    const std::string path = std::filesystem::absolute(own).lexically_normal().string();
    if (saved != nullptr && std::ranges::count(saved->data.earlier.paths, path) == 0) {
      std::erase(spec.data.earlier.paths, path);
    }
  }
  return spec;
}

void apply_settings(const KeyTable& keys, const SavedSettings& settings) {
  KeyTable same_fields = keys;
  same_fields.allow_other_keys();
  for (const auto& [name, value] : settings) {
    read_toml(same_fields, kRunSpecName, fmt::format("{} = {}\n", name, value));
  }
}

void keep_settings(const KeyTable& keys, SavedSettings settings, const std::vector<std::string_view>& names) {
  std::erase_if(settings,
                [&](const auto& entry) { return std::ranges::count(names, entry.first) == 0 || keys.is_given(entry.first); });
  apply_settings(keys, settings);
}

}  // namespace rhea
