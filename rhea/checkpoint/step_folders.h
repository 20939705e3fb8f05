// The step-N folders of a run: which there are, which are complete, and which may go.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// "step-N".
std::string step_folder_name(std::int64_t step);

// N, if the name is exactly step_folder_name(N) of some N >= 0.
std::optional<std::int64_t> step_of(std::string_view name);

// Steps that have a folder "step-N" (see step_of), ascending, complete or not. None if `folder` does not exist.
std::vector<std::int64_t> list_steps(const std::filesystem::path& folder);

// As list_steps, without those that read_complete_index refuses.
std::vector<std::int64_t> list_complete_steps(const std::filesystem::path& folder);

// Removes all but the newest `keep` (0: all) of the complete checkpoints up to `step`, and the unfinished folders up to `step`
// whose writers have ended. A writer on another host counts as ended when nothing in its folder has changed for an hour.
// Broken checkpoints and all other files stay. Failures are warnings: the checkpoint just written is safe.
void remove_old_checkpoints(const std::filesystem::path& folder, std::int64_t step, std::int64_t keep);

// Returns the path of "step-N.keep". While that file exists, remove_old_checkpoints() keeps step-N.
std::filesystem::path keep_marker(const std::filesystem::path& step_folder);

// `path` itself if it is a step folder, else the newest complete one in `path` or path/folder_name (so a run's folder will do).
// Throws UsageError that lists what is there.
std::filesystem::path resolve_checkpoint(const std::filesystem::path& path, std::string_view folder_name = "checkpoint");

}  // namespace rhea
