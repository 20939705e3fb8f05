#include "rhea/ft/replicas/checkpoint_watch.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/world.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/verify_checkpoints.h"

#include <algorithm>
#include <thread>

namespace rhea {
namespace {

// The watch looks again every second, so a failed listing only delays it.
std::vector<std::int64_t> list_steps_or_warn(const std::filesystem::path& folder) {
  try {
    return list_steps(folder);
  } catch (const std::exception& error) {
    log_warning("cannot look for the checkpoints of other replicas: {}", error.what());
    return {};
  }
}

}  // namespace

bool has_checkpoint_since(const std::filesystem::path& folder, std::int64_t step) {
  const auto reaches_step = [step](const std::vector<std::int64_t>& steps) { return !steps.empty() && steps.back() >= step; };
  try {
    return reaches_step(list_steps(folder)) && reaches_step(list_complete_steps(folder));  // the first test reads no index
  } catch (const std::exception& error) {
    log_warning("cannot tell whether step {} is saved: {}", step, error.what());
    return false;
  }
}

void CheckpointWatch::note_later_steps(std::int64_t step) {
  noted_ = steps_on_first_rank(*world_, list_steps_or_warn, folder_);
  std::erase_if(noted_, [step](std::int64_t saved) { return saved <= step; });
  std::ranges::reverse(noted_);
}

void CheckpointWatch::require_none_intact() const {
  for (const std::int64_t step : noted_) {
    const std::filesystem::path checkpoint = (folder_ / step_folder_name(step)).lexically_normal();
    if (verify_checkpoint(checkpoint, *world_, /*model_only=*/false).problem.empty()) {
      fail("{} is ahead of every live replica. Restart this replica to resume from there", checkpoint.string());
    }
  }
}

bool CheckpointWatch::has_new_step(std::int64_t step) {
  const auto now = std::chrono::steady_clock::now();
  if (world_->rank() != 0 || now < next_look_) {
    return false;
  }
  next_look_ = now + std::chrono::seconds(1);
  const auto is_new = [&](std::int64_t saved) { return saved > step && std::ranges::count(noted_, saved) == 0; };
  return std::ranges::any_of(list_steps_or_warn(folder_), is_new);
}

void CheckpointWatch::stop_once_saved(std::int64_t last_step, std::chrono::seconds timeout) const {
  const auto on_any_rank = [this](bool flag) {
    return all_reduce(world_->group(), static_cast<std::int64_t>(flag), ReduceOp::kMax) != 0;
  };
  log_info("the job has finished; waiting up to {} s for its last checkpoint in {}", timeout.count(),
           folder_.lexically_normal().string());
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!on_any_rank(stop_requested() || std::chrono::steady_clock::now() > deadline)) {
    if (on_any_rank(world_->rank() == 0 && has_checkpoint_since(folder_, last_step))) {
      throw NothingToDo(fmt::format("the job has finished at step {} without this replica. Its result is in {}", last_step,
                                    folder_.lexically_normal().string()));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
  }
}

}  // namespace rhea
