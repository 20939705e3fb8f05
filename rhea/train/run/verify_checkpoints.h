// Verifies checkpoints before a run reads or moves anything. All functions are collectives and agree on every rank.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

class World;

// Checks the checksums, each rank a part of the files. Returns what is wrong, or an empty string.
std::string find_corruption(const std::filesystem::path& checkpoint, const World& world, bool model_only);

struct VerifiedSteps {
  std::vector<std::int64_t> intact;   // newest first
  std::vector<std::string> problems;  // one for each corrupt checkpoint
};

// Verifies the checkpoints of a folder from the newest down to the first that can be resumed, and `load_step` if it is there.
VerifiedSteps verify_checkpoints(const std::filesystem::path& folder, std::int64_t load_step, const World& world);

// Throws UsageError unless every rank sees the files that rank 0 writes to `folder`.
void require_shared_folder(const std::filesystem::path& folder, const World& world);

}  // namespace rhea
