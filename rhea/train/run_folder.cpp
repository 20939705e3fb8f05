#include "rhea/train/run_folder.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/unrenamed.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/host_name.h"
#include "rhea/core/log_details.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/unfinished_status.h"
#include "rhea/distributed/world.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/checks/same_job.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/mirror.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/train/run/read_differently.h"
#include "rhea/train/run/run_changes.h"
#include "rhea/train/run/verify_checkpoints.h"
#include "rhea/train/training_state.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kLockName = "run.lock";

// Empty: nothing is asked for.
std::string describe_request(const CheckpointConfig& config) {
  if (config.load_step < 0 && config.exclude_from_loading.empty()) {
    return {};
  }
  return fmt::format("load_step={} exclude_from_loading={}", config.load_step, fmt::join(config.exclude_from_loading, ","));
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
  return fmt::format("process {} on {}", getpid(), host_name());
}

// Each rank has fitted a fine-tune's default to its own machine.
void require_same_length(const TrainConfig& config, const World& world) {
  if (world.size() == 1 || config.base_model().empty()) {
    return;
  }
  const std::string own = std::to_string(config.training.seq_len);
  const std::vector<std::string> all = all_gather(world.group(), own);
  if (std::ranges::count(all, own) != world.size()) {
    fail_usage("the ranks have different sequence lengths ({}), as their memory may differ: set training.seq_len",
               fmt::join(std::set(all.begin(), all.end()), ", "));
  }
}

// Checks that the run will be able to save, and repairs what a storage fault has left.
void prepare_storage(const TrainConfig& config, const fs::path& checkpoints) {
  const fs::path folder = config.job.dump_folder;
  const bool has_results = !config.result_name().empty();
  if (config.checkpoint.enable || has_results) {
    require_folder_renames(folder);
  }
  if (lies_within(checkpoints, folder)) {  // the lock keeps no writer out of another folder
    recover_unrenamed_checkpoint(checkpoints);
  }
  if (has_results && !list_steps(checkpoints).empty()) {
    restore_replaced_folders(folder / "best");
    set_aside_damaged_record(folder);
  }
}

}  // namespace

RunFolder::RunFolder(const TrainConfig& config, const World& world, RequireSameModel require_same_model, ResultRules results,
                     Access access)
    : config_(config),
      world_(world),
      require_same_model_(std::move(require_same_model)),
      results_(std::move(results)),
      access_(access),
      spec_(std::make_shared<RunSpec>(starting_spec(config))),
      folder_(config.job.dump_folder),
      checkpoints_((folder_ / config.checkpoint.folder).lexically_normal()),
      request_(describe_request(config.checkpoint)) {
  identity_.accept_tokens_if([&config](const fs::path& checkpoint) { return is_read_differently(checkpoint, config); });
  if (access == Access::kWrite) {
    set_exits_as_unfinished(config.job.fail_if_unfinished);  // for recipes that do not call build_world()
    set_log_file({});                                        // an earlier run of this process may have set one
    begin_next_run();
  }
  try {
    open();
  } catch (const Stopped&) {
    leave_no_trace();
    if (access == Access::kWrite) {
      throw;  // a finished run is valid for whoever only reads it
    }
  } catch (...) {
    leave_no_trace();
    throw;
  }
  if (request_.empty() && start_.resumes) {  // what was asked for once is not to be done again later
    request_ = request_of(index_of(start_.checkpoints.front())->values_json);
  }
  if (!config.checkpoint.enable) {
    log_warning("checkpoint.enable=false: {}", config.result_name().empty()
                                                   ? "the trained model will not be saved"
                                                   : "only a run that reaches its end leaves a model behind");
  }
  if (access == Access::kWrite && config.metrics.progress_bar != "off") {  // without a bar, only the lines show progress
    hide_details();
  }
}

void RunFolder::open() {
  if (access_ == Access::kIgnore) {
    return;
  }
  if (world_.rank() == 0) {
    protect_inputs(config_);
  }
  if (is_writer()) {
    lock();
    prepare_storage(config_, checkpoints_);
  }
  world_.wait_for_all();  // nobody looks before the folder has come to rest
  require_same_checkpoints(config_, world_);
  const bool is_mirrored = config_.checkpoint.enable && mirror_run_folder(config_, world_);
  try {
    require_same_length(config_, world_);
    require_same_settings(config_, world_);
  } catch (const UsageError& error) {
    fail_usage("{}{}", error.what(),
               is_mirrored ? ". Or run it again: only now do all machines have the run's saved settings" : "");
  }
  look_again();
}

void RunFolder::look_again() {
  constexpr int kMostTries = 20;
  for (int tries = 0; tries < kMostTries; ++tries) {
    const std::vector<std::int64_t> steps = list_steps(checkpoints_);
    newest_ = steps.empty() ? newest_ : std::ranges::max(steps);
    const VerifiedSteps verified = verify_checkpoints(checkpoints_, config_.checkpoint.load_step, world_);
    indexes_ = verified.indexes;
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
    if (!start_.resumes && !start_.checkpoints.empty()) {
      verify_initial_checkpoint();
    }
    return;
  }
  fail("{}: the ranks do not agree on the checkpoint to load. All of them must see the same folder", checkpoints_.string());
}

void RunFolder::verify_initial_checkpoint() {
  const fs::path& checkpoint = start_.checkpoints.front();
  const VerifiedCheckpoint verified = verify_checkpoint(checkpoint, world_, start_.model_only);
  if (!verified.problem.empty()) {
    fail("{}", verified.problem);
  }
  indexes_[checkpoint] = verified.index;
}

std::shared_ptr<const CheckpointIndex> RunFolder::index_of(const fs::path& checkpoint) const {
  if (const auto found = indexes_.find(checkpoint); found != indexes_.end()) {
    return found->second;
  }
  return std::make_shared<const CheckpointIndex>(read_checkpoint_index(checkpoint));
}

RunFolder::~RunFolder() {
  show_details();
  if (!began_) {
    leave_no_trace();
  }
}

bool RunFolder::is_writer() const {
  return world_.rank() == 0 && access_ == Access::kWrite;
}

void RunFolder::leave_no_trace() const {
  std::error_code ignored;
  const bool is_new = fs::status(folder_ / "metrics.jsonl", ignored).type() == fs::file_type::not_found;
  // Without the files of an earlier run, protect_inputs() has seen that there was none.
  if (lock_ != nullptr && made_lock_ && !config_.result_name().empty() && is_new) {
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

void RunFolder::begin(std::int64_t step) {
  if (!start_.changes.empty()) {
    log_info("the run continues with other settings: {}", describe(start_.changes));
  }
  if (world_.rank() == 0) {
    limit_readers_of_run(config_, folder_);
    if (config_.checkpoint.enable && !lies_within(fs::absolute(checkpoints_).parent_path(), folder_)) {
      make_folder(checkpoints_);  // as the one that replicas share
      limit_readers_of_run(config_, checkpoints_);
    }
    if (start_.resumes) {
      set_aside_steps(step);
      keep_finished_checkpoint(start_, config_, progress_of(index_of(start_.checkpoints.front())->values_json));
    } else {
      set_aside_run();
    }
    fs::remove(folder_ / kMirrorName);
    keep_recipe_source(step);
  }
  began_ = true;
}

}  // namespace rhea
