#include "rhea/checkpoint/manager.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {

std::optional<std::int64_t> CheckpointManager::latest_step() const {
  const std::vector<std::int64_t> steps = list_complete_steps(options_.folder);
  return steps.empty() ? std::nullopt : std::optional(steps.back());
}

Snapshot CheckpointManager::load(std::int64_t step) const {
  const std::vector<std::int64_t> steps = list_steps(options_.folder);
  if (!std::ranges::binary_search(steps, step)) {
    fail("{}: no checkpoint for step {}; available steps: [{}]", options_.folder.string(), step, fmt::join(steps, ", "));
  }
  return read_checkpoint(options_.folder / step_folder_name(step));
}

std::optional<LoadedSnapshot> CheckpointManager::load_latest() const {
  for (auto steps = list_steps(options_.folder); !steps.empty(); steps.pop_back()) {
    try {
      return LoadedSnapshot{.step = steps.back(), .snapshot = load(steps.back())};
    } catch (const StorageError&) {
      throw;
    } catch (const Error& error) {
      log_warning("skipping the corrupt checkpoint step-{}: {}", steps.back(), error.what());
    }
  }
  return std::nullopt;
}

}  // namespace rhea
