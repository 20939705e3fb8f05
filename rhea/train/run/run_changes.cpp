#include "rhea/train/run/run_changes.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/earlier_runs.h"
#include "rhea/config/spec/recipe_files.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/storage.h"
#include "rhea/train/build.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/identity.h"
#include "rhea/train/run_folder.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A run whose spec has no hash of its recipe has kept its source, and perhaps its headers.
bool has_other_recipe(const fs::path& checkpoint, const RunSpec& saved, const RunSpec& now) {
  if (!saved.recipe.empty()) {
    return saved.recipe != now.recipe;
  }
  const RecipeFiles files = own_recipe_files();
  if (const RecipeFiles kept = read_recipe_files(checkpoint); !kept.empty()) {
    return hash_recipe_files(kept) != hash_recipe_files(files);
  }
  return fs::exists(checkpoint / kRecipeSourceName) &&
         (files.empty() || read_file(checkpoint / kRecipeSourceName) != files[0].text);
}

bool has_same_batch(const fs::path& checkpoint, const TrainConfig& config, int ranks) {
  const TrainingConfig& training = config.training;
  const std::int64_t of_ranks = training.local_batch_size * (ranks / config.parallelism.model_parallel_size());
  return saved_batch_size(checkpoint) == (training.global_batch_size > 0 ? training.global_batch_size : of_ranks);
}

bool names_folder(const char* variable, const fs::path& run) {
  const char* value = std::getenv(variable);
  return value != nullptr && is_same_file(value, run);
}

// Both values are TOML, in which saved paths are absolute.
bool is_moved_path(const ChangedSetting& change) {
  const auto exists = [](const std::string& toml) { return path_exists(toml.substr(1, toml.size() - 2)); };
  return change.old_value.starts_with("\"/") && change.value.starts_with("\"/") && !exists(change.old_value) &&
         exists(change.value);
}

// Saved values are TOML, but the command line takes a text as it is.
std::string as_arguments(const ChangedSettings& changes) {
  std::string words;
  for (const ChangedSetting& change : affecting(changes, {Affects::kTraining, Affects::kLength})) {
    if (change.name.find('.') != std::string::npos && !change.value.empty()) {
      const bool is_text = change.value.starts_with('"');
      words +=
          " " + shell_word(change.name + "=" + (is_text ? parse_ordered_json(change.value).get<std::string>() : change.value));
    }
  }
  return words;
}

[[noreturn]] void reject_other_recipe(const TrainConfig& config) {
  const fs::path run = config.job.dump_folder;
  const std::string copy =
      fs::exists(run / kRecipeSourceName) ? fmt::format(". Its own is {}", (run / kRecipeSourceName).string()) : "";
  fail_usage(
      "{} holds a run of another recipe, or the recipe's source, a header or the program has changed since. For a new run, "
      "choose "
      "another job.dump_folder. To continue this one, name the recipe: rhea resume {} --recipe FILE{}",
      run.string(), shell_word(run.string()), copy);
}

}  // namespace

ChangedSettings changes_since(const fs::path& checkpoint, const TrainConfig& config, const RunSpec& spec, int ranks) {
  ChangedSettings changes = changed_settings(checkpoint / "config.toml", config);
  const auto is_of_batch = [](const ChangedSetting& change) {
    return change.name == "training.local_batch_size" || change.name == "training.global_batch_size";
  };
  if (std::ranges::any_of(changes, is_of_batch) && has_same_batch(checkpoint, config, ranks)) {
    std::erase_if(changes, is_of_batch);
  }
  if (const auto saved = saved_run(config.job, checkpoint / "config.toml"); has_other_recipe(checkpoint, *saved, spec)) {
    changes.push_back(
        {.name = kRecipeChange, .value = spec.recipe, .old_value = saved->recipe.empty() ? "another" : saved->recipe});
  }
  return changes;
}

ChangedSettings reward_change(const RunIdentity& now, const fs::path& checkpoint) {
  if (now.check(RunIdentity::Part::kReward, RunIdentity::of_checkpoint(checkpoint)) != RunIdentity::Check::kFailed) {
    return {};
  }
  return {{.name = "reward program", .value = "edited", .old_value = "another"}};
}

ChangedSettings without_moved_inputs(ChangedSettings changes, const TrainConfig& config) {
  constexpr std::array kCompared = {"model.path", "tokenizer.path", "distill.teacher"};
  const bool compares_data = std::ranges::count(config.checkpoint.exclude_from_loading, "data") == 0;
  std::erase_if(changes, [&](const ChangedSetting& change) {
    if (change.name == "dataset.path") {
      return compares_data;
    }
    return std::ranges::count(kCompared, change.name) > 0 || is_moved_path(change);
  });
  return changes;
}

void keep_finished_checkpoint(const StartingPoint& start, const TrainConfig& config, const Progress& progress) {
  const fs::path& checkpoint = start.checkpoints.front();
  if (!config.result_name().empty() || affecting(start.changes, {Affects::kLength}).empty()) {
    return;
  }
  TrainingConfig before;
  read_saved_config(before, *saved_run(config.job, checkpoint / "config.toml"));
  const bool has_other_epochs = std::ranges::count(start.changes, "dataset.epochs", &ChangedSetting::name) > 0;
  if (has_other_epochs || !reason_to_stop(progress, build_budget(before)).empty()) {
    write_file(keep_marker(checkpoint), "An earlier end of this run. Delete this file to let the run remove it.\n");
  }
}

bool is_resumed_by_name(const TrainConfig& config) {
  return names_folder(kResumeVariable, config.job.dump_folder);
}

void require_within_limits(const ChangedSettings& changes, const TrainConfig& config, const Progress& progress) {
  const auto require = [&](const char* key, std::int64_t limit, std::int64_t reached, std::int64_t of_step) {
    if (limit > 0 && reached - of_step >= limit && std::ranges::count(changes, key, &ChangedSetting::name) > 0) {
      fail_usage(
          "{0} holds a run that has gone beyond {1} = {2}. For a new run, choose another job.dump_folder. To end this one here: "
          "rhea resume {3} {1}={4}",
          config.job.dump_folder, key, limit, shell_word(config.job.dump_folder), reached);
    }
  };
  require("training.steps", config.training.steps, progress.step, 1);
  require("training.max_tokens", config.training.max_tokens, progress.tokens,
          2 * progress.tokens / std::max<std::int64_t>(1, progress.step));
}

void require_same_source(const ChangedSettings& changes, const TrainConfig& config) {
  if (std::ranges::count(changes, kRecipeChange, &ChangedSetting::name) > 0 &&
      !names_folder(kNamedRecipeVariable, config.job.dump_folder)) {
    reject_other_recipe(config);
  }
}

void require_allowed_changes(const ChangedSettings& changes, const TrainConfig& config, bool has_request) {
  const fs::path run = config.job.dump_folder;
  ChangedSettings learned = affecting(without_moved_inputs(changes, config), {Affects::kTraining});
  // No command can give a key that its recipe lacks, such as one of the replicas that began the run.
  std::erase_if(learned, [](const ChangedSetting& change) { return change.value.empty(); });
  if (!learned.empty() && !has_request && !is_resumed_by_name(config)) {
    fail_usage(
        "{} holds a run with other settings ({}). For a new run, choose another job.dump_folder. To continue this one with them: "
        "rhea resume {}{}",
        run.string(), describe(learned), shell_word(run.string()), as_arguments(without_moved_inputs(changes, config)));
  }
}

}  // namespace rhea
