// Notices when the shared checkpoint folder is ahead of all live replicas, which would otherwise train its steps again.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <utility>
#include <vector>

namespace rhea {

class World;

// Returns whether the folder has a complete checkpoint of `step` or a later one. Warns and returns false if it cannot be read.
bool has_checkpoint_since(const std::filesystem::path& folder, std::int64_t step);

class CheckpointWatch {
 public:
  // `world` must outlive the watch.
  CheckpointWatch(std::filesystem::path folder, const World& world) : folder_(std::move(folder)), world_(&world) {}

  // Notes the checkpoints after `step`. A collective.
  void note_later_steps(std::int64_t step);

  // Throws Error if a noted checkpoint is intact. A restart loads it or sets it aside, so it fails only once. A collective.
  void require_none_intact() const;

  // Returns whether a checkpoint after `step` has appeared that is not noted. Only rank 0 looks, at most once a second.
  bool has_new_step(std::int64_t step);

  // Throws Stopped if the checkpoint of a finished job's last step appears within `timeout`. A collective.
  void stop_once_saved(std::int64_t last_step, std::chrono::seconds timeout) const;

 private:
  std::filesystem::path folder_;
  const World* world_;
  std::vector<std::int64_t> noted_;  // newest first
  std::chrono::steady_clock::time_point next_look_;
};

}  // namespace rhea
