// An evaluation may write into a run's eval/. The run's own scores then stay in eval/own/.
#pragma once

#include <filesystem>
#include <string_view>

namespace rhea {

// Call it before an evaluation writes into this folder. It does nothing unless the folder has a run's own scores.
void keep_own_scores(const std::filesystem::path& folder);

// Returns where a run has the file that it wrote under this name, such as "eval/results.json".
std::filesystem::path own_scores_path(const std::filesystem::path& run, std::string_view name);

}  // namespace rhea
