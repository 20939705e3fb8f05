#include "rhea/train/run_folder.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/world.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/build.h"
#include "rhea/train/progress.h"
#include "rhea/train/training_state.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <tuple>
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/train/run/verify_checkpoints.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLockName = "run.lock";

bool contains(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

// Empty: nothing is asked for.
std::string describe_request(const CheckpointConfig& config) {
  if (config.load_step < 0 && config.exclude_from_loading.empty()) {
    return {};
  }
  return fmt::format("load_step={} exclude_from_loading={}", config.load_step, fmt::join(config.exclude_from_loading, ","));
}

std::vector<std::string> changes(const TrainConfig& before, const TrainConfig& now) {
  std::vector<std::string> changed = changed_settings(keys_of(before), keys_of(now));
  std::erase(changed, R"(dataset.format = "auto" (was "chat"))");  // the default of earlier releases
  return changed;
}

std::string changes_of_model(const TrainConfig& before, const TrainConfig& now, std::string_view otherwise) {
  std::vector<std::string> different = changes(before, now);
  std::erase_if(different, [](const auto& change) { return !change.starts_with("model.") && !change.starts_with("adapter."); });
  return different.empty() ? std::string(otherwise) : fmt::to_string(fmt::join(different, ", "));
}

bool has_same_shapes(const PretrainConfig& a, const PretrainConfig& b) {
  const auto one = build_model(a, /*tokenizer_vocab_size=*/0), other = build_model(b, /*tokenizer_vocab_size=*/0);
  const auto is_same = [](const Parameter& x, const Parameter& y) {
    return x.name == y.name && x.tensor.sizes() == y.tensor.sizes();
  };
  return std::equal(one->parameters().begin(), one->parameters().end(), other->parameters().begin(), other->parameters().end(),
                    is_same);
}

// A model of another shape is told by its name, not by its tensors.
void require_same_pretrained(const TrainConfig& config_before, const PretrainConfig& now, const std::string& folder,
                             std::string_view advice) {
  PretrainConfig before = dynamic_cast<const PretrainConfig&>(config_before);
  before.model.custom = now.model.custom;  // no file holds it
  if (before.model.name == now.model.name && has_same_shapes(before, now)) {
    return;
  }
  if (before.model_name() != now.model_name()) {
    fail_usage("{} holds a {} model, but this run trains a {} model: {}", folder, before.model_name(), now.model_name(), advice);
  }
  fail_usage("{} holds a {} model of another shape ({}): {}", folder, before.model_name(),
             changes_of_model(before, now, "training.seq_len"), advice);
}

// The base itself is compared when the checkpoint is loaded: it may have moved.
void require_same_adapter(const TrainConfig& config_before, const FinetuneConfig& now, const std::string& folder,
                          std::string_view advice) {
  const auto& before = dynamic_cast<const FinetuneConfig&>(config_before);
  const LoraConfig &a = before.adapter, &b = now.adapter;
  if (a.kind != b.kind || a.rank != b.rank || a.targets != b.targets || a.alpha != b.alpha ||
      a.rank_stabilized != b.rank_stabilized || a.train_tokens != b.train_tokens || before.model.quantize != now.model.quantize) {
    fail_usage("{} holds a run that trains something else ({}): {}", folder, changes_of_model(config_before, now, "adapter"),
               advice);
  }
}

// The fine-tuning recipes can read each other's checkpoints, but must not resume them.
void require_same_recipe(const fs::path& checkpoint, const TrainConfig& now) {
  const auto recipe_named = [](const std::string& name) { return find_finetune_recipe(name.empty() ? "finetune" : name); };
  const FinetuneRecipe *saved = recipe_named(declared_recipe(checkpoint / "config.toml")), *asked = recipe_named(now.job.recipe);
  if (saved != nullptr && asked != nullptr && saved != asked) {
    fail_usage("{0} holds a run of the {1} recipe. Choose another job.dump_folder; to start from its result, add model.path={0}",
               now.job.dump_folder, saved->name);
  }
}

// A longer or shorter run is still the same run.
bool is_budget(const std::string& change) {
  return change.starts_with("training.steps") || change.starts_with("training.max_tokens") ||
         change.starts_with("training.max_seconds") || change.starts_with("training.max_flops") ||
         change.starts_with("training.target_loss") || change.starts_with("lr_scheduler.total_steps") ||
         change.starts_with("dataset.epochs");
}

// Returns whether a fine-tune's model/ lacks the adapter, or has a different dtype from the one asked for.
bool wants_another_model(const TrainConfig& config) {
  const auto* finetune = dynamic_cast<const FinetuneConfig*>(&config);
  if (finetune == nullptr || config.result_name() != "model") {
    return false;
  }
  const fs::path folder = config.job.dump_folder;
  const std::string& dtype = finetune->result.dtype;
  return (finetune->result.merged_model && !wrote_merged_model(folder)) ||
         (dtype != "auto" && dtype != saved_dtype(folder / "model"));
}

// Returns whether the results are those of `step`, although the same limits would let the run continue.
bool has_stopped_early(const TrainConfig& before, const TrainConfig& now, std::int64_t step) {
  const auto *saved = dynamic_cast<const FinetuneConfig*>(&before), *asked = dynamic_cast<const FinetuneConfig*>(&now);
  if (saved == nullptr || asked == nullptr || asked->eval.patience == 0 || read_result_step(now.job.dump_folder) != step) {
    return false;
  }
  const auto rule = [](const EvaluatorConfig& eval) { return std::tie(eval.patience, eval.metric, eval.freq); };
  return rule(saved->eval) == rule(asked->eval) && std::ranges::none_of(changes(before, now), is_budget);
}

// Returns whether a finished run is checked against the content of its base model and data before it counts as done.
bool compares_inputs(const TrainConfig& config, const fs::path& checkpoint) {
  return fs::exists(checkpoint / kProvenanceName) && config.checkpoint.exclude_from_loading.empty() &&
         !read_checkpoint_index(checkpoint).optimizer.empty();
}

fs::path unused_name(const fs::path& folder, std::string_view name) {
  for (int number = 1;; ++number) {
    fs::path path = folder / fmt::format("{}-{}", name, number);
    if (!fs::exists(path)) {
      return path;
    }
  }
}

// Who holds the lock, as it says itself.
std::string holder(const fs::path& lock) {
  try {
    return read_file(lock, 1 << 10);
  } catch (const Error&) {
    return "another process";
  }
}

std::string own_name() {
  std::string host(256, '\0');
  gethostname(host.data(), host.size() - 1);
  return fmt::format("process {} on {}", getpid(), host.c_str());
}

}  // namespace

RunFolder::RunFolder(const PretrainConfig& config, const World& world)
    : RunFolder(config, world, [&config](const TrainConfig& before, const std::string& folder, std::string_view advice) {
        require_same_pretrained(before, config, folder, advice);
      }) {}

RunFolder::RunFolder(const FinetuneConfig& config, const World& world)
    : RunFolder(config, world, [&config](const TrainConfig& before, const std::string& folder, std::string_view advice) {
        require_same_adapter(before, config, folder, advice);
      }) {}

RunFolder::RunFolder(const TrainConfig& config, const World& world, RequireSameModel require_same_model)
    : config_(config),
      world_(world),
      require_same_model_(std::move(require_same_model)),
      folder_(config.job.dump_folder),
      checkpoints_((folder_ / config.checkpoint.folder).lexically_normal()),
      request_(describe_request(config.checkpoint)) {
  try {
    if (world.rank() == 0) {
      protect_inputs(config);
      lock();
    }
    world.wait_for_all();  // nobody looks before the folder has come to rest
    if (config.checkpoint.enable) {
      require_shared_folder(folder_, world);
    }
    look_again();
  } catch (...) {
    leave_no_trace();
    throw;
  }
  if (request_.empty() && start_.resumes) {  // what was asked for once is not to be done again later
    request_ = request_of(read_checkpoint_index(start_.checkpoints.front()).values_json);
  }
  if (!config.checkpoint.enable) {
    log_warning("checkpoint.enable=false: {}", config.result_name().empty()
                                                   ? "the trained model will not be saved"
                                                   : "only a run that reaches its end leaves a model behind");
  }
}

void RunFolder::look_again() {
  constexpr int kMostTries = 20;
  for (int tries = 0; tries < kMostTries; ++tries) {
    const std::vector<std::int64_t> steps = list_steps(checkpoints_);
    newest_ = steps.empty() ? newest_ : std::ranges::max(steps);
    const VerifiedSteps verified = verify_checkpoints(checkpoints_, config_.checkpoint.load_step, world_);
    std::string choice;  // empty: another replica changed the folder meanwhile
    try {
      start_ = find_start(verified);
      choice = start_.checkpoints.empty() ? "none" : "from " + start_.checkpoints.front().filename().string();
    } catch (const Error&) {
      if (list_steps(checkpoints_) == steps) {
        throw;
      }
    }
    if (std::ranges::count(all_gather(world_.group(), choice), choice) != world_.size() || choice.empty()) {
      continue;
    }
    const bool is_unverified = !start_.resumes && !start_.checkpoints.empty();
    if (const auto problem = is_unverified ? find_corruption(start_.checkpoints.front(), world_, start_.model_only) : "";
        !problem.empty()) {
      fail("{}", problem);
    }
    return;
  }
  fail("{}: the ranks do not agree on the checkpoint to load. All of them must see the same folder", checkpoints_.string());
}

RunFolder::~RunFolder() {
  if (!began_) {
    leave_no_trace();
  }
}

bool RunFolder::is_writer() const {
  return world_.rank() == 0;
}

void RunFolder::leave_no_trace() const {
  std::error_code ignored;
  // Without the files of an earlier run, protect_inputs() has seen that there was none.
  if (lock_ != nullptr && made_lock_ && !config_.result_name().empty() && !fs::exists(folder_ / "metrics.jsonl")) {
    fs::remove_all(folder_ / kBaseAdapterName, ignored);
  }
  if (lock_ != nullptr && made_lock_) {
    fs::remove(folder_ / kLockName, ignored);
  }
  if (made_folder_) {
    fs::remove(folder_, ignored);  // if it is empty
  }
}

void RunFolder::lock() {
  constexpr auto kPatience = std::chrono::seconds(5);
  const fs::path path = folder_ / kLockName;
  made_folder_ = !fs::exists(folder_);
  require_writable_folder(folder_, "job.dump_folder");
  made_lock_ = !fs::exists(path);
  try {
    lock_ = FileLock::try_lock(path, kPatience);
  } catch (const Stopped&) {
    throw;
  } catch (const Error& error) {
    log_warning("{}. Make sure that no other run uses this folder, because Rhea cannot lock it", error.what());
    return;
  }
  if (lock_ == nullptr) {
    fail_usage("{}: another run is using this folder ({}): wait until it ends, or choose another job.dump_folder",
               folder_.string(), holder(path));
  }
  FileWriter(path).write(own_name());
  if (fs::exists(checkpoints_)) {
    restore_replaced_folders(checkpoints_);
  }
}

// Of an earlier run, which may be that of another recipe.
std::unique_ptr<TrainConfig> RunFolder::read_config(const fs::path& config_toml) const {
  auto config = config_.with_defaults();
  KeyTable keys = key_table_of(*config);
  keys.allow_other_sections();
  try {
    read_config_file(keys, config_toml);
  } catch (const UsageError& error) {
    fail_usage("{} holds the run of another recipe. Choose another job.dump_folder for this one ({})", folder_.string(),
               error.what());
  }
  return config;
}

StartingPoint RunFolder::find_start(const VerifiedSteps& verified) const {
  const bool is_new = verified.intact.empty() && verified.problems.empty();
  if (is_new && config_.checkpoint.load_step >= 0) {
    fail_usage("checkpoint.load_step = {}: {} holds no checkpoint", config_.checkpoint.load_step, checkpoints_.string());
  }
  if (is_new) {
    require_no_other_checkpoints();
    return find_initial_start();
  }
  if (!config_.checkpoint.enable) {
    fail_usage(
        "{} already holds a run with checkpoints, which cannot continue with checkpoint.enable=false. Choose another "
        "job.dump_folder",
        folder_.string());
  }
  if (verified.intact.empty()) {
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

StartingPoint RunFolder::find_own_start(const std::vector<std::int64_t>& steps) const {
  const auto path_of = [this](std::int64_t step) { return checkpoints_ / step_folder_name(step); };
  const fs::path newest = path_of(steps.front());
  require_same_model_(*read_config(newest / "config.toml"), folder_.string(), "choose another job.dump_folder");
  require_same_recipe(newest, config_);
  const bool is_done = !request_.empty() && request_of(read_checkpoint_index(newest).values_json) == request_;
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
    if (!compares_inputs(config_, newest)) {  // else Checkpointer::load() calls it, once the inputs are verified
      stop_if_complete(newest);
    }
    const bool needs_optimizer = !contains(start.exclude, "optimizer");
    for (const std::int64_t step : steps) {
      if (!needs_optimizer || !read_checkpoint_index(path_of(step)).optimizer.empty()) {
        start.checkpoints.push_back(path_of(step));
        break;
      }
    }
    if (start.checkpoints.empty()) {
      fail_usage(
          "{} holds only the weights (checkpoint.last_save_model_only): to train them further, add "
          "checkpoint.exclude_from_loading=optimizer",
          newest.string());
    }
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
        "switch "
        "with checkpoint.exclude_from_loading=optimizer",
        folder_.string(), saved->optimizer.name, config_.optimizer.name);
  }
  const auto different = changes(*saved, config_);
  if (!different.empty()) {
    log_info("the run continues with other settings: {}", fmt::join(different, ", "));
  }
  if (!contains(start.exclude, "tokenizer")) {
    start.tokenizer = tokenizer_of_checkpoint(start.checkpoints.front());
  }
  return start;
}

StartingPoint RunFolder::find_initial_start() const {
  StartingPoint start;
  const std::string& path = config_.checkpoint.initial_load_path;
  if (path.empty()) {
    return start;
  }
  const fs::path checkpoint = resolve_checkpoint(path, config_.checkpoint.folder);
  require_same_model_(*read_config(checkpoint / "config.toml"), path,
                      "choose that model, or leave out checkpoint.initial_load_path");
  start.checkpoints = {checkpoint};
  start.model_only = config_.checkpoint.initial_load_model_only;
  start.exclude = config_.checkpoint.exclude_from_loading;
  if (!contains(start.exclude, "tokenizer")) {
    start.tokenizer = tokenizer_of_checkpoint(checkpoint);
  }
  return start;
}

void RunFolder::stop_if_complete(const fs::path& checkpoint, bool epochs_are_over) const {
  Progress progress = progress_of(read_checkpoint_index(checkpoint).values_json);
  progress.stopped_early = has_stopped_early(*read_config(checkpoint / "config.toml"), config_, progress.step);
  const std::string reason =
      epochs_are_over ? "the end of dataset.epochs" : reason_to_stop(progress, build_budget(config_.training));
  const std::string result = config_.result_name();
  // It was stopped right before the end, or something else is wanted now.
  const bool lacks_result = !result.empty() && (!fs::exists(folder_ / result) || read_result_step(folder_) != progress.step ||
                                                wants_another_model(config_));
  if (reason.empty()) {
    return;
  }
  std::vector<std::string> different = changes(*read_config(checkpoint / "config.toml"), config_);
  std::erase_if(different, is_budget);
  std::size_t moved_inputs = 0;  // the results are written again, with the new paths
  if (lacks_result || compares_inputs(config_, checkpoint)) {
    moved_inputs = std::erase_if(different, [](const std::string& change) {
      return change.starts_with("model.path") || change.starts_with("dataset.path");
    });
  }
  if (!different.empty()) {
    fail_usage(
        "{} holds a finished run of {} steps with other settings ({}). For a new run, choose another folder "
        "(job.dump_folder={}). To train the finished model further, raise {}",
        folder_.string(), progress.step, fmt::join(different, ", "),
        unused_name(folder_.parent_path(), folder_.filename().string()).string(),
        epochs_are_over ? "dataset.epochs" : "training.steps");
  }
  if (lacks_result || moved_inputs > 0) {
    return;
  }
  throw Stopped(
      fmt::format("nothing to do: {} holds this run, which has reached {}. Change that setting to train further, or choose "
                  "another job.dump_folder for a new run",
                  folder_.string(), reason));
}

void RunFolder::begin(std::int64_t step) {
  if (world_.rank() == 0) {
    if (start_.resumes) {
      set_aside_steps(step);
    } else {
      set_aside_run();
    }
  }
  began_ = true;
}

// Else a later start would take them for the newest.
void RunFolder::set_aside_steps(std::int64_t step) const {
  std::vector<std::int64_t> later = list_complete_steps(checkpoints_);
  std::erase_if(later, [&](std::int64_t other) { return other <= step || other > newest_; });
  if (later.empty()) {
    return;
  }
  const fs::path aside = unused_name(checkpoints_, "left");
  make_folder(aside);
  if (fs::exists(folder_ / "metrics.jsonl")) {
    fs::copy_file(folder_ / "metrics.jsonl", aside / "metrics.jsonl");
  }
  for (const std::int64_t other : later) {
    fs::rename(checkpoints_ / step_folder_name(other), aside / step_folder_name(other));
    if (fs::exists(keep_marker(checkpoints_ / step_folder_name(other)))) {
      log_warning("keep {}: it is the base model of a fine-tune, whose adapter_config.json has to name this new path",
                  (aside / step_folder_name(other)).string());
    }
  }
  sync_folder(checkpoints_);
  log_info("the run continues from step {}: what it had written after that is now in {}, and can be deleted", step,
           aside.string());
}

// The same run may begin again after it died before its first checkpoint; its lines of a few steps are worth nothing.
void RunFolder::set_aside_run() const {
  const fs::path config = folder_ / "config.toml";
  const bool has_earlier_files = fs::exists(config)
                                     ? read_file(config) != run_config_text(config_) || fs::exists(folder_ / kResultName)
                                     : fs::exists(folder_ / "tokenizer");
  if (!has_earlier_files) {
    return;
  }
  const fs::path aside = unused_name(folder_, "earlier");
  make_folder(aside);
  for (const std::string& name :
       {std::string("config.toml"), std::string("metrics.jsonl"), std::string("tokenizer"), std::string("adapter"),
        std::string("adapter.gguf"), std::string("model"), std::string(kResultName), std::string("eval"), std::string("best"),
        std::string("completions"), config_.metrics.save_tb_folder, config_.profiling.save_traces_folder}) {
    if (name.empty() || !fs::exists(folder_ / name)) {
      continue;
    }
    if ((name == "eval" && !fs::exists(folder_ / name / "history.jsonl")) ||
        (name == "best" && list_steps(folder_ / name).empty())) {
      continue;  // the user's own
    }
    if (!fs::exists(aside / "config.toml") && name != "config.toml" && name != "tokenizer") {
      continue;  // without a config.toml, no run wrote it
    }
    if (lies_within(config_.tokenizer.path, folder_ / name) || lies_within(config_.dataset.chat_template, folder_ / name)) {
      fs::copy(folder_ / name, aside / name, fs::copy_options::recursive);
    } else {
      fs::rename(folder_ / name, aside / name);
    }
  }
  log_info("{} held files that this run would overwrite: they are now in {}", folder_.string(), aside.string());
}

}  // namespace rhea
