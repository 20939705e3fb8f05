// Reads the run folders that resolve.h needs.
#pragma once

#include "rhea/config/spec/resolve.h"

namespace rhea {

// Takes the newest checkpoint, which the RunFolder verifies later.
LoadedRun find_loaded_run(const TrainConfig& config);

EarlierRuns read_earlier_runs(const FinetuneConfig& config);

}  // namespace rhea
