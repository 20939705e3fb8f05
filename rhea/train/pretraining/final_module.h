// Finds the weights of a Module in its run's folder, without the recipe.
#pragma once

#include <filesystem>
#include <optional>

namespace rhea {

// Returns the checkpoint with the weights that the run ends with: the best ones if it validates. `path` is a run, a job of
// replicas or one of them. A checkpoint stands for itself. Returns nothing unless it has a complete checkpoint of a Module.
std::optional<std::filesystem::path> find_final_module(const std::filesystem::path& path);

}  // namespace rhea
