#include "rhea/ft/replicas/checkpoint_watch.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/verify_checkpoints.h"

#include <algorithm>

namespace rhea {

void CheckpointWatch::note_later_steps(std::int64_t step) {
  noted_ = steps_on_first_rank(*world_, list_steps, folder_);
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
  return std::ranges::any_of(list_steps(folder_), is_new);
}

}  // namespace rhea
