// What may change between the commands of one run. A repeated command may make the run longer or shorter, score it otherwise, and
// use another layout. What the model learns changes only if the command says that it continues this run.
#pragma once

#include "rhea/config/changed_settings.h"

#include <filesystem>

namespace rhea {

class RunIdentity;
struct Progress;
struct RunSpec;
struct StartingPoint;

// Returns what differs from the run that saved this checkpoint: settings, and as kRecipeChange the recipe. Leaves out another
// split of the same batch.
ChangedSettings changes_since(const std::filesystem::path& checkpoint, const TrainConfig& config, const RunSpec& spec, int ranks);

// Returns the reward program as a change, if its scripts differ from the checkpoint's.
ChangedSettings reward_change(const RunIdentity& now, const std::filesystem::path& checkpoint);

// Drops the changes that only name an input in another place. Its content is compared when it is read.
ChangedSettings without_moved_inputs(ChangedSettings changes, const TrainConfig& config);

// A run without other results has its last checkpoint as its result, so that must outlast the checkpoints of further training.
void keep_finished_checkpoint(const StartingPoint& start, const TrainConfig& config, const Progress& progress);

// Tells whether `rhea resume` has started this process. It continues the run as it began, whatever its inputs' names mean now.
bool is_resumed_by_name(const TrainConfig& config);

// Throws UsageError if a changed limit would have ended the run earlier, so that it is not the run that the command describes.
void require_within_limits(const ChangedSettings& changes, const TrainConfig& config, const Progress& progress);

// Throws UsageError if the recipe is among the changes, unless the command has named it to `rhea resume`.
void require_same_source(const ChangedSettings& changes, const TrainConfig& config);

// Throws UsageError if this command may not make these changes. `has_request`: it rolls the run back or restarts a part of it.
void require_allowed_changes(const ChangedSettings& changes, const TrainConfig& config, bool has_request);

}  // namespace rhea
