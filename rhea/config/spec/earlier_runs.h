// Reads the run folders that resolve.h needs.
#pragma once

#include "rhea/config/spec/resolve.h"

namespace rhea {

// Takes the newest checkpoint, which the RunFolder verifies later.
LoadedRun find_loaded_run(const TrainConfig& config);

// Returns the name of the fine-tuning recipe that saved the run, if the job is of another one. These recipes can read each
// other's checkpoints, but must not resume them.
std::optional<std::string_view> other_recipe_of(const RunSpec& saved, const JobConfig& job);

EarlierRuns read_earlier_runs(const FinetuneConfig& config);

// Returns the sequences of a step in the run that saved this checkpoint; 0 if it does not say.
std::int64_t saved_batch_size(const std::filesystem::path& checkpoint);

}  // namespace rhea
