#include "rhea/ft/replicas/save_claim.h"

#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/replicas/checkpoint_watch.h"
#include "rhea/ft/replicas/transfer.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/bookkeeping.h"

#include <thread>

namespace rhea {

SaveClaim::SaveClaim(const RunContext& run, bool is_writer) {
  if (!run.config.checkpoint.enable || run.state.progress.step == 0) {
    return;
  }
  const bool has_claim = run.world.rank() == 0 && claim(run, is_writer);
  run.world.group().barrier();  // which has no timeout
  must_save_ = all_reduce(run.world.group(), static_cast<std::int64_t>(has_claim), ReduceOp::kMax) != 0;
}

bool SaveClaim::claim(const RunContext& run, bool is_writer) {
  constexpr std::chrono::milliseconds kPause{250};
  constexpr int kTriesPerReport = 120;
  const Progress& progress = run.state.progress;
  const auto folder =
      (std::filesystem::path(run.config.job.dump_folder) / run.config.checkpoint.folder / "").lexically_normal().parent_path();
  // The result of a finished run depends on no race, and checkpoint.last_save_model_only may replace a checkpoint.
  const bool saves_anyway = is_writer && !progress.stopped;
  if (!is_writer) {
    std::this_thread::sleep_for(kPause);  // lets the writer go first
  }
  const std::chrono::seconds patience(kTimeoutsPerSave * run.config.comm.train_timeout_seconds);
  for (int tries = 0;; ++tries) {
    const bool may_save = try_lock(folder.string() + ".lock");
    if (!saves_anyway && has_checkpoint_since(folder, progress.step)) {
      lock_.reset();
      log_info("{} already has step {} or a later one", folder.string(), progress.step);
      return false;
    }
    if (may_save) {
      return true;
    }
    if (tries * kPause > patience) {
      log_warning("another replica has been saving to {} for {} s and may hang, so this one saves too", folder.string(),
                  patience.count());
      return true;
    }
    if (tries % kTriesPerReport == 0) {
      log_info("waiting for another replica, which saves to {}", folder.string());
    }
    std::this_thread::sleep_for(kPause);
  }
}

// Where nothing can be locked, saving twice is better than not saving.
bool SaveClaim::try_lock(const std::filesystem::path& path) {
  try {
    lock_ = FileLock::try_lock(path);
    return lock_ != nullptr;
  } catch (const Error& error) {
    log_warning("{}. Other replicas may save the same step", error.what());
    return true;
  }
}

}  // namespace rhea
