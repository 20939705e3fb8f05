#include "rhea/config/spec/earlier_runs.h"

#include "rhea/config/finetune_recipes.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"

#include <algorithm>

namespace rhea {
namespace {

// Not every release before the recipe's identity has recorded whether the rate was given.
SavedSettings derived_of(const RunSpec& spec) {
  SavedSettings derived = spec.derived;
  if (spec.recipe.empty()) {
    derived.emplace("optimizer.lr", spec.setting("optimizer.lr"));
  }
  return derived;
}

namespace fs = std::filesystem;

// Returns the spec of the newest step-N in the folder that can be read.
std::shared_ptr<const RunSpec> newest_spec_in(const JobConfig& job, const fs::path& folder) {
  std::vector<std::string> names = names_in(folder);
  std::erase_if(names, [](const std::string& name) { return !name.starts_with("step-") || name.find('.') != std::string::npos; });
  std::ranges::sort(names, std::greater(), [](const std::string& name) { return std::pair(name.size(), name); });
  for (const std::string& name : names) {
    try {
      return saved_run(job, folder / name / "config.toml");
    } catch (const InputError&) {
      continue;  // the RunFolder reports it
    }
  }
  return nullptr;
}

// `start` is a run, a folder of checkpoints or a checkpoint. Recipes without a plan saved a table only in the run folder.
std::shared_ptr<const RunSpec> spec_of_weights(const TrainConfig& config, const fs::path& start) {
  auto checkpoint = newest_spec_in(config.job, (start / config.checkpoint.folder).lexically_normal());
  if (checkpoint == nullptr) {
    checkpoint = newest_spec_in(config.job, start);
  }
  const auto folder = find_saved_run(config.job, start);
  const bool lacks_table = checkpoint != nullptr && folder != nullptr && folder->data.table && !checkpoint->data.table;
  return checkpoint == nullptr || lacks_table ? folder : checkpoint;
}

std::optional<FinetuneConfig> resumable_finetune(const JobConfig& job, const fs::path& folder) {
  const auto spec = find_saved_run(job, folder);
  if (spec == nullptr) {
    return std::nullopt;
  }
  FinetuneConfig saved;
  try {
    read_saved_config(saved, *spec);
  } catch (const UsageError&) {
    return std::nullopt;  // no fine-tune is there
  }
  return names_in(folder / saved.checkpoint.folder).empty() ? std::nullopt : std::optional(saved);
}

std::optional<FinetuneConfig> parent_on_same_data(const FinetuneConfig& config) {
  const std::string& initial = config.checkpoint.initial_load_path;
  const fs::path start = initial.empty() ? config.model.path : initial;
  const auto file_name = [](const std::string& path) { return fs::path(path).filename(); };
  for (const char* run : {".", "..", "../.."}) {
    std::optional<FinetuneConfig> parent = resumable_finetune(config.job, start / run);
    if (parent && std::ranges::equal(parent->dataset.path, config.dataset.path, {}, file_name, file_name)) {
      return parent;
    }
  }
  return std::nullopt;
}

std::optional<PositionSettings> initial_position(const FinetuneConfig& config) {
  const CheckpointConfig& checkpoint = config.checkpoint;
  const bool loads_data = !checkpoint.initial_load_path.empty() && !checkpoint.initial_load_model_only &&
                          std::ranges::count(checkpoint.exclude_from_loading, "data") == 0;
  const auto spec = loads_data ? spec_of_weights(config, checkpoint.initial_load_path) : nullptr;
  if (spec == nullptr) {
    return std::nullopt;
  }
  DatasetConfig dataset;
  TrainingConfig training;
  read_saved_config(dataset, *spec);
  read_saved_config(training, *spec);
  return PositionSettings{.dataset = dataset, .seq_len = training.seq_len, .filled_tokens = spec->data.filled_tokens};
}

}  // namespace

LoadedRun find_loaded_run(const TrainConfig& config) {
  const fs::path run = config.job.dump_folder;
  if (!names_in(run / config.checkpoint.folder).empty()) {
    return {.spec = spec_of_weights(config, run), .resumes = true};
  }
  const std::string& initial = config.checkpoint.initial_load_path;
  return {.spec = initial.empty() ? nullptr : spec_of_weights(config, initial)};
}

std::optional<std::string_view> other_recipe_of(const RunSpec& saved, const JobConfig& job) {
  const auto recipe_named = [](const std::string& name) { return find_finetune_recipe(name.empty() ? "finetune" : name); };
  const FinetuneRecipe* earlier = recipe_named(declared_recipe(saved.config));
  const FinetuneRecipe* asked = recipe_named(job.recipe);
  if (earlier == nullptr || asked == nullptr || earlier == asked) {
    return std::nullopt;
  }
  return earlier->name;
}

EarlierRuns read_earlier_runs(const FinetuneConfig& config) {
  const auto spec = find_saved_run(config.job, config.job.dump_folder);
  // The RunFolder rejects a run of another recipe, which its settings must not prevent.
  const bool is_own = spec != nullptr && !other_recipe_of(*spec, config.job);
  const auto saved = is_own ? resumable_finetune(config.job, config.job.dump_folder) : std::nullopt;
  if (!saved) {
    return {.position = initial_position(config), .parent = parent_on_same_data(config)};
  }
  return {.saved = saved,
          .derived = derived_of(*spec),
          .settings = spec->settings,
          .position = PositionSettings{
              .dataset = saved->dataset, .seq_len = saved->training.seq_len, .filled_tokens = spec->data.filled_tokens}};
}

std::int64_t saved_batch_size(const fs::path& checkpoint) {
  try {
    return JsonFile(checkpoint / "index.json").top()["values"]["global_batch_size"].integer(1, INT64_MAX);
  } catch (const InputError&) {
    return 0;  // the RunFolder reports a corrupt index
  }
}

}  // namespace rhea
