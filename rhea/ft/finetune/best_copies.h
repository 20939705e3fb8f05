// The best weights of a fine-tune, as files of the state that a replica sends. Each rank carries those that it has written.
#pragma once

#include <filesystem>
#include <map>
#include <string>

namespace rhea {

class World;

std::map<std::string, std::string> files_of_best_weights(const std::filesystem::path& run, const World& world);

// Replaces the run's own by those in a received state. A collective of the replica's ranks.
void adopt_best_weights(const std::filesystem::path& state, const std::filesystem::path& run, const World& world);

}  // namespace rhea
