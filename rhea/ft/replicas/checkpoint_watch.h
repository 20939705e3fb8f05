// Notices when the shared checkpoint folder is ahead of all live replicas, which would otherwise train its steps again.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <utility>
#include <vector>

namespace rhea {

class World;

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

 private:
  std::filesystem::path folder_;
  const World* world_;
  std::vector<std::int64_t> noted_;  // newest first
  std::chrono::steady_clock::time_point next_look_;
};

}  // namespace rhea
