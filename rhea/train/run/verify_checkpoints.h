// Verifies checkpoints before a run reads or moves anything. All functions are collectives and agree on every rank.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

class World;
struct CheckpointIndex;

struct VerifiedCheckpoint {
  std::string problem;                           // empty: it is intact
  std::shared_ptr<const CheckpointIndex> index;  // of an intact one
};

// Rank 0 reads the index, checks the sizes of the files and broadcasts the index. Then each rank verifies some of the checksums.
VerifiedCheckpoint verify_checkpoint(const std::filesystem::path& checkpoint, const World& world, bool model_only);

struct VerifiedSteps {
  std::vector<std::int64_t> intact;                                                 // newest first
  std::vector<std::string> problems;                                                // one for each corrupt checkpoint
  std::map<std::filesystem::path, std::shared_ptr<const CheckpointIndex>> indexes;  // of the intact ones
};

// Verifies the checkpoints of a folder from the newest down to the first that can be resumed, and `load_step` if it is there.
VerifiedSteps verify_checkpoints(const std::filesystem::path& folder, std::int64_t load_step, const World& world);

}  // namespace rhea
