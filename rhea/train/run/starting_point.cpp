// Finds the checkpoint that a run starts from, and tells whether anything is left to do.
#include "rhea/checkpoint/foreign/distributed_checkpoint.h"
#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/run_config.h"
#include "rhea/config/scaling/auto_settings.h"
#include "rhea/config/spec/earlier_runs.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/train/budget.h"
#include "rhea/train/build.h"
#include "rhea/train/pretraining/best_module.h"
#include "rhea/train/pretraining/from_pretrained.h"
#include "rhea/train/run/data_stages.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/read_differently.h"
#include "rhea/train/run/run_changes.h"
#include "rhea/train/run/verify_checkpoints.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/training_state.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

bool contains(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

void require_same_recipe(const fs::path& checkpoint, const TrainConfig& now) {
  if (const auto other = other_recipe_of(*saved_run(now.job, checkpoint / "config.toml"), now.job)) {
    fail_usage("{0} holds a run of the {1} recipe. Choose another job.dump_folder; to start from its result, add model.path={0}",
               now.job.dump_folder, *other);
  }
}

// Returns whether a finished run is checked against the content of its base model and data before it counts as done.
bool compares_inputs(const fs::path& checkpoint) {
  return fs::exists(checkpoint / kProvenanceName) || RunIdentity::of_checkpoint(checkpoint).has_inputs();
}

std::string describe_changed_data(const RunIdentity& now, const fs::path& checkpoint) {
  const std::string input = now.changed_input(RunIdentity::of_checkpoint(checkpoint));
  return input.empty() ? "the data has changed" : fmt::format("the data has changed ({})", input);
}

// Returns the tokenizer that the checkpoint's model knows, unless it gets another one or has none.
fs::path kept_tokenizer(const StartingPoint& start, const TrainConfig& config) {
  const bool keeps_none = contains(start.exclude, "tokenizer") || config.trains_module();
  return keeps_none ? fs::path() : tokenizer_of_checkpoint(start.checkpoints.front());
}

void warn_of_kept_settings(const JobConfig& job) {
  const auto runs = saved_runs_of(job);
  std::vector<std::string> kept;
  for (const auto& [name, value] : runs->bundled_configs().kept) {
    kept.push_back(fmt::format("{} = {}", name, value));
  }
  if (!kept.empty() && log_rank() == 0) {
    warn_about("settings",
               "this run began with other values than the bundled config has now, and keeps them: {}. To change one, give it on "
               "the command line. For a new run, choose another job.dump_folder",
               fmt::join(kept, ", "));
  }
}

// Of a finished run, whose inputs are compared only if it has to be opened.
ChangedSettings training_changes(const ChangedSettings& all, const TrainConfig& config, bool inputs_may_move) {
  return affecting(inputs_may_move ? without_moved_inputs(all, config) : all, {Affects::kTraining});
}

// Tells whether a run that has ended may train further with these settings. Other [eval] keys can renew its patience.
bool may_train_again(const fs::path& checkpoint, const TrainConfig& config) {
  const ChangedSettings changes = changed_settings(checkpoint / "config.toml", config);
  const auto record = read_result_record(config.job.dump_folder);
  const bool has_reached_a_limit = record && !record->is_of_earlier_release() && !record->has_stopped_early;
  return std::ranges::any_of(changes, [&](const ChangedSetting& change) {
    if (change.affects == Affects::kResults) {
      return !has_reached_a_limit && !change.name.starts_with("result.");
    }
    return change.affects != Affects::kNothing;
  });
}

// Returns the key that would let a finished run continue.
std::string limiting_key(const CheckpointIndex& last, const TrainConfig& config) {
  Progress progress = progress_of(last.values_json);
  progress.stopped_early = true;  // which counts only if no other limit is reached
  return reached_limit(progress, build_budget(config.training)).key;
}

// The command that completed the run may have been stopped or killed after its last save.
void replace_unfinished_outcome(const fs::path& run) {
  if (const auto outcome = read_outcome(run / kOutcomeName); outcome && outcome->ending != Ending::kFinished) {
    save_outcome_in(run);
  }
}

// Only the last checkpoint of a complete run can lack the optimizer.
bool has_only_weights(const CheckpointIndex& index) {
  return index.optimizer.empty();
}

// Resolves checkpoint.initial_load_path on rank 0, because the search looks at every file of a checkpoint.
fs::path resolve_initial_checkpoint(const TrainConfig& run, const World& world) {
  const CheckpointConfig& config = run.checkpoint;
  const bool takes_best = (has_auto_flavor(run) || run.is_indexed()) && config.initial_load_model_only;
  const auto find_best = run.is_indexed() ? best_module_or_newest : best_or_newest;
  const std::string& path = config.initial_load_path;
  const std::string suffix = on_first_rank(world, [&] {
    try {
      const fs::path newest = resolve_checkpoint(path, config.folder);
      return (takes_best ? find_best(path, newest) : newest).string().substr(path.size());
    } catch (const UsageError&) {
      return std::string();  // every rank throws it below
    }
  });
  return resolve_checkpoint(path + suffix, config.folder);
}

}  // namespace

// Of an earlier run, which may be that of another recipe.
std::unique_ptr<TrainConfig> RunFolder::read_config(const fs::path& config_toml) const {
  auto config = config_.with_defaults();
  try {
    read_saved_config(*config, *saved_run(config_.job, config_toml));
  } catch (const UsageError& error) {
    fail_usage("{} holds the run of another recipe. Choose another job.dump_folder for this one ({})", folder_.string(),
               error.what());
  }
  return config;
}

std::unique_ptr<TrainConfig> RunFolder::read_initial_config(const fs::path& checkpoint) const {
  auto config = config_.with_defaults();
  try {
    read_saved_config(*config, *saved_run(config_.job, checkpoint / "config.toml"));
  } catch (const UsageError& error) {
    fail_usage("checkpoint.initial_load_path = {} holds the run of another recipe, which this one cannot load ({})",
               config_.checkpoint.initial_load_path, error.what());
  }
  return config;
}

StartingPoint RunFolder::find_start(const VerifiedSteps& verified) const {
  const bool is_new = verified.intact.empty() && verified.problems.empty();
  if (is_new && config_.checkpoint.load_step >= 0) {
    fail_usage("checkpoint.load_step = {}: {} holds no checkpoint", config_.checkpoint.load_step, checkpoints_.string());
  }
  if (is_new) {
    StartingPoint start = find_initial_start();  // a collective, so no rank may throw before it
    require_no_other_checkpoints();
    return start;
  }
  if (!config_.checkpoint.enable) {
    fail_usage(
        "{} already holds a run with checkpoints, which cannot continue with checkpoint.enable=false. Choose another "
        "job.dump_folder",
        folder_.string());
  }
  if (verified.intact.empty()) {
    for (const std::int64_t step : list_steps(checkpoints_)) {
      reject_distributed_checkpoint(checkpoints_ / step_folder_name(step));
    }
    fail_usage("{}: no complete checkpoint found: {}", checkpoints_.string(), fmt::join(verified.problems, "; "));
  }
  return find_own_start(verified.intact);
}

// Of a run with another checkpoint.folder. In the same one, another process may be writing the first checkpoint at this moment:
// not every run has a folder for itself.
void RunFolder::require_no_other_checkpoints() const {
  const fs::path config = folder_ / "config.toml";
  if (!fs::exists(config)) {
    return;
  }
  const std::string name = read_config(config)->checkpoint.folder;
  if (name != config_.checkpoint.folder && !list_steps(folder_ / name).empty()) {
    fail_usage(
        "{} already holds a run, whose checkpoints are in its folder {}. To continue that run, set checkpoint.folder={}; for a "
        "new run, choose "
        "another job.dump_folder",
        folder_.string(), name, name);
  }
}

namespace {

// A rollback has the settings of the last stage, which would then begin before its step.
void reject_earlier_stage(const TrainConfig& config, const ChangedSettings& since_then, const ChangedSettings& since_newest,
                          const RunSpec& newest) {
  const std::int64_t step = config.checkpoint.load_step;
  std::string earlier;
  for (const ChangedSetting& change : since_then) {
    const bool is_of_stage = contains({"dataset.path", "dataset.weights", "training.seq_len"}, change.name);
    const auto came_later = [&](const RecordedChange& recorded) { return recorded.name == change.name && recorded.step > step; };
    if (is_of_stage && std::ranges::any_of(newest.changes, came_later) &&
        std::ranges::count(since_newest, change.name, &ChangedSetting::name) == 0) {
      earlier += " " + shell_word(change.name + "=" + change.old_value);
    }
  }
  if (!earlier.empty() && !contains(config.checkpoint.exclude_from_loading, "data")) {
    fail_usage("checkpoint.load_step = {} lies in an earlier stage. To go back to that stage, add{}", step, earlier);
  }
}

void reject_skips_of_trained_steps(const TrainConfig& now, const TrainConfig& saved, std::int64_t last_step) {
  for (const double step : now.dataset.skip_steps) {
    if (step <= static_cast<double>(last_step) && std::ranges::count(saved.dataset.skip_steps, step) == 0) {
      fail_usage("dataset.skip_steps adds step {}, but the run continues after step {}. Go back with checkpoint.load_step", step,
                 last_step);
    }
  }
}

}  // namespace

StartingPoint RunFolder::find_own_start(const std::vector<std::int64_t>& steps) const {
  const auto path_of = [this](std::int64_t step) { return checkpoints_ / step_folder_name(step); };
  const fs::path newest = path_of(steps.front());
  require_same_model_(*read_config(newest / "config.toml"), folder_.string(), "choose another job.dump_folder");
  require_same_recipe(newest, config_);
  warn_of_kept_settings(config_.job);
  const bool tries_again = config_.checkpoint.load_step >= 0 && !affecting(changes_at(newest), {Affects::kTraining}).empty();
  const bool is_done = !request_.empty() && request_of(index_of(newest)->values_json) == request_ && !tries_again;
  const bool goes_back = config_.checkpoint.load_step >= 0 && !is_done;

  StartingPoint start;
  start.resumes = true;
  start.exclude = is_done ? std::vector<std::string>() : config_.checkpoint.exclude_from_loading;
  if (goes_back) {
    if (std::find(steps.begin(), steps.end(), config_.checkpoint.load_step) == steps.end()) {
      const std::vector<std::int64_t> all = list_complete_steps(checkpoints_);
      fail_usage("checkpoint.load_step = {}: {} has no complete checkpoint of that step; there are: {}",
                 config_.checkpoint.load_step, checkpoints_.string(), fmt::join(all.rbegin(), all.rend(), ", "));
    }
    start.checkpoints = {path_of(config_.checkpoint.load_step)};
  } else {
    select_newest(steps, start);
  }
  if (is_done && config_.checkpoint.load_step >= 0) {
    log_info(
        "checkpoint.load_step and exclude_from_loading were already applied: the run continues from there. To start another run "
        "from that step: checkpoint.initial_load_path={} checkpoint.initial_load_model_only=false job.dump_folder=NAME",
        path_of(config_.checkpoint.load_step).string());
  }
  const auto saved = read_config(start.checkpoints.front() / "config.toml");
  if (saved->optimizer.name != config_.optimizer.name && !contains(start.exclude, "optimizer")) {
    fail_usage(
        "{} was trained with optimizer.name={}, not {}. Continue it with `rhea resume`, choose another job.dump_folder, or "
        "switch with checkpoint.exclude_from_loading=optimizer",
        folder_.string(), saved->optimizer.name, config_.optimizer.name);
  }
  reject_skips_of_trained_steps(config_, *saved, index_of(start.checkpoints.front())->step);
  start.changes = changes_at(start.checkpoints.front());
  require_same_source(start.changes, config_);
  if (goes_back && is_pretraining(config_)) {
    reject_earlier_stage(config_, start.changes, changes_at(newest), *saved_run(config_.job, newest / "config.toml"));
  }
  start.tokenizer = kept_tokenizer(start, config_);
  return start;
}

// Whoever only reads the folder is not the run's program.
ChangedSettings RunFolder::changes_at(const fs::path& checkpoint) const {
  ChangedSettings changes = changes_since(checkpoint, config_, *spec_, world_.size());
  if (access_ != Access::kWrite) {
    std::erase_if(changes, [](const ChangedSetting& change) { return change.name == kRecipeChange; });
  }
  return changes;
}

StartingPoint RunFolder::find_initial_start() const {
  StartingPoint start;
  const std::string& path = config_.checkpoint.initial_load_path;
  if (path.empty()) {
    return start;
  }
  if (is_pretraining(config_) && is_hf_folder(path)) {
    start.pretrained = path;
    start.tokenizer = contains(config_.checkpoint.exclude_from_loading, "tokenizer") ? "" : path;
    return start;
  }
  if (is_hf_folder(path) || path.ends_with(".gguf")) {
    fail_usage(
        "checkpoint.initial_load_path takes a run of Rhea, but {0} is a published model. To train it further on your documents: "
        "rhea finetune model.path={0} dataset.path=TEXT adapter.kind=none",
        path);
  }
  const fs::path checkpoint = resolve_initial_checkpoint(config_, world_);
  if (is_true_on_first_rank(world_, [&path] { return is_unfinished_run(path); })) {
    reject_unfinished_run(path, checkpoint);
  }
  require_same_model_(*read_initial_config(checkpoint), path, "choose that model, or leave out checkpoint.initial_load_path");
  start.checkpoints = {checkpoint};
  start.model_only = config_.checkpoint.initial_load_model_only;
  start.exclude = config_.checkpoint.exclude_from_loading;
  start.tokenizer = kept_tokenizer(start, config_);
  return start;
}

void RunFolder::select_newest(const std::vector<std::int64_t>& steps, StartingPoint& start) const {
  const fs::path newest = checkpoints_ / step_folder_name(steps.front());
  // Otherwise Checkpointer::load() calls it, once the inputs are verified.
  if (!compares_inputs(newest) || !training_changes(changes_at(newest), config_, /*inputs_may_move=*/true).empty()) {
    stop_if_complete(newest);
  }
  const bool is_complete =
      has_only_weights(*index_of(newest)) && (!may_train_again(newest, config_) || !reason_to_end(newest).empty());
  if (is_complete && (!config_.result_name().empty() || config_.is_indexed())) {
    start.exclude.emplace_back("optimizer");  // at most the results are left to write
  }
  const bool needs_optimizer = !contains(start.exclude, "optimizer");
  for (const std::int64_t step : steps) {
    if (const fs::path checkpoint = checkpoints_ / step_folder_name(step);
        !needs_optimizer || !has_only_weights(*index_of(checkpoint))) {
      start.checkpoints = {checkpoint};
      return;
    }
  }
  fail_usage(
      "{} holds only the weights (checkpoint.last_save_model_only, or a full disk): to train them further, add "
      "checkpoint.exclude_from_loading=optimizer",
      newest.string());
}

// Returns the limit that the run has reached with this checkpoint, if any.
std::string RunFolder::reason_to_end(const fs::path& checkpoint) const {
  Progress progress = progress_of(index_of(checkpoint)->values_json);
  progress.stopped_early = results_.has_stopped_early && !identity_.has_other_data_than(checkpoint) &&
                           results_.has_stopped_early(checkpoint, progress.step);
  return reason_to_stop(progress, build_budget(config_.training));
}

bool RunFolder::has_results(const fs::path& checkpoint) const {
  const std::int64_t step = index_of(checkpoint)->step;
  if (identity_.check(RunIdentity::Part::kHeldOut, RunIdentity::of_results(folder_)) == RunIdentity::Check::kFailed) {
    return false;
  }
  if (results_.are_complete) {
    return results_.are_complete(checkpoint, step);
  }
  const std::string result = config_.result_name();
  return result.empty() || (fs::exists(folder_ / result) && read_result_step(folder_) == step);
}

// Describes what would make a finished run learn something else; empty: nothing. A reward program may be repaired while the
// results are missing.
std::string RunFolder::changes_since_end(const fs::path& checkpoint, bool lacks_results) const {
  if (identity_.has_other_data_than(checkpoint)) {
    return describe_changed_data(identity_, checkpoint);
  }
  const ChangedSettings changes = training_changes(changes_at(checkpoint), config_, lacks_results || compares_inputs(checkpoint));
  const RunIdentity saved = RunIdentity::of_results(folder_);
  const RunIdentity::Check reward = identity_.check(RunIdentity::Part::kReward, saved);
  RunIdentity no_script;  // stored results may have missed a script that is recognized now
  no_script.set(RunIdentity::Part::kReward, xxh64(""));
  const bool knew_script = no_script.check(RunIdentity::Part::kReward, saved) == RunIdentity::Check::kFailed;
  const bool is_scored = !lacks_results || (read_result_step(folder_) == step_of(checkpoint.filename().string()) &&
                                            fs::exists(folder_ / "eval/results.json"));
  if (changes.empty() && is_scored && knew_script && reward == RunIdentity::Check::kFailed) {
    return "the reward program has changed";
  }
  return describe(changes);
}

void RunFolder::stop_if_complete(const fs::path& checkpoint, bool epochs_are_over) const {
  const std::string reason = epochs_are_over ? "the end of dataset.epochs" : reason_to_end(checkpoint);
  if (reason.empty()) {
    return;
  }
  const bool lacks_results = !has_results(checkpoint);  // it was stopped right before the end, or something else is wanted now
  const std::string different = changes_since_end(checkpoint, lacks_results);
  if (!different.empty()) {
    fail_usage(
        "{} holds a finished run of {} steps with other settings ({}). For a new run, choose another folder "
        "(job.dump_folder={}). To train the finished model further, raise {} in `rhea resume`",
        folder_.string(), index_of(checkpoint)->step, different,
        unused_name(folder_.parent_path(), folder_.filename().string()).string(),
        epochs_are_over ? "dataset.epochs" : limiting_key(*index_of(checkpoint), config_));
  }
  require_within_limits(changes_at(checkpoint), config_, progress_of(index_of(checkpoint)->values_json));
  const bool has_moved_inputs = !training_changes(changes_at(checkpoint), config_, /*inputs_may_move=*/false).empty();
  if (is_true_on_first_rank(world_, [&] { return lacks_results || has_moved_inputs; })) {  // other machines may have other paths
    return;                                                                                // the results are written again
  }
  const RunIdentity::Check held_out = identity_.check(RunIdentity::Part::kHeldOut, RunIdentity::of_results(folder_));
  const bool is_scored_on_file = compares_inputs(checkpoint) && config_.validation.enable && !config_.validation.path.empty();
  if (is_scored_on_file && held_out == RunIdentity::Check::kNotChecked) {
    log_info("not checked: whether validation.path has changed since this run was scored. To score it again: rhea eval {}",
             shell_word(folder_));
  }
  if (is_writer()) {
    replace_unfinished_outcome(folder_);
  }
  throw NothingToDo(
      fmt::format("nothing to do: {} holds this run, which has reached {}. Change that setting to train further, or choose "
                  "another job.dump_folder for a new run",
                  folder_.string(), reason));
}

DataPosition RunFolder::saved_position() const {
  return data_position_of(index_of(start_.checkpoints.front())->values_json);
}

std::vector<std::string> RunFolder::seek(DataLoader& loader) const {
  const fs::path& checkpoint = start_.checkpoints.front();
  const DataPosition position = saved_position();
  std::vector<std::string> with_data = start_.exclude;
  with_data.emplace_back("data");
  if (begin_data_stage(loader, position, start_, config_) || start_.model_only || contains(start_.exclude, "data")) {
    return with_data;
  }
  if (position.stream != loader.position().stream && is_read_differently(checkpoint, config_)) {
    loader.seek_same_point(position);
    log_info("this release reads the run's unchanged files differently, so the run continues at the same point of its epoch");
    return with_data;
  }
  try {
    loader.seek(position);
  } catch (const UsageError&) {
    throw;
  } catch (const InputError&) {
    // A repeated command does not reset the data position again, unless the data has changed again.
    if (!start_.exclude.empty() || !contains(config_.checkpoint.exclude_from_loading, "data")) {
      throw;
    }
    return {"data"};
  }
  return start_.exclude;
}

void RunFolder::require_work(const Progress& progress, const DataLoader& loader) const {
  if (start_.resumes && config_.checkpoint.load_step != progress.step) {
    stop_if_complete(start_.checkpoints.front(), /*epochs_are_over=*/loader.steps_left() == 0);
  }
  const std::string limit = reason_to_stop(progress, build_budget(config_.training));
  const bool trains = limit.empty() && loader.steps_left() != 0;
  if (trains) {
    require_replaceable_model(folder_);
  }
  if (trains && start_.resumes) {
    require_allowed_changes(reward_change(identity_, start_.checkpoints.front()), config_, /*has_request=*/false);
  }
  const bool has_other_data = !start_.checkpoints.empty() && identity_.has_other_data_than(start_.checkpoints.front());
  const bool asks_for_other_data = contains(config_.checkpoint.exclude_from_loading, "data") || is_at_new_stage(loader);
  if (has_other_data && start_.resumes && !asks_for_other_data) {
    fail_usage("{} since the run in {} was saved. To continue on it, add checkpoint.exclude_from_loading=data",
               describe_changed_data(identity_, start_.checkpoints.front()), folder_.string());
  }
  // Last, because a change that no command may make has a better message.
  if (start_.resumes) {
    const bool is_done = request_of(index_of(start_.checkpoints.front())->values_json) == request_;
    require_allowed_changes(start_.changes, config_, /*has_request=*/!request_.empty() && !is_done);
  }
  if (has_other_data && !limit.empty()) {
    fail_usage("{} has reached {}, so no step would train on the new data. Raise that limit", start_.checkpoints.front().string(),
               limit);
  }
}

}  // namespace rhea
