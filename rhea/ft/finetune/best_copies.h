// How a fine-tune's best/ travels with the state to a replica that heals. Replicas of a fine-tune share no folder.
#pragma once

#include <filesystem>
#include <map>
#include <string>

namespace rhea {

// Returns the run's best weights as files of a state; none if it has none.
std::map<std::string, std::string> files_of_best_weights(const std::filesystem::path& run);

// Replaces the run's best weights by those in a received state.
void adopt_best_weights(const std::filesystem::path& state, const std::filesystem::path& run);

}  // namespace rhea
