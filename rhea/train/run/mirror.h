// DDP without a shared file system. Rank 0 writes the run, and each other disk gets a mirror of what its ranks must read.
// Both functions are collectives.
#pragma once

#include <filesystem>

namespace rhea {

class World;
struct TrainConfig;

// Mirrors the run for ranks that do not see rank 0's folder. Throws UsageError if the model is sharded, or if a run is in the
// way. Returns whether there was a run to mirror.
bool mirror_run_folder(const TrainConfig& config, const World& world);

// Brings one file or folder of the run up to date in its mirrors, if it has any.
void update_mirrors(const std::filesystem::path& run, const std::filesystem::path& entry, const World& world);

}  // namespace rhea
