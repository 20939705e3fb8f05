// The last decisions of a run, which need its model and its loader.
#pragma once

namespace rhea {

class RunFolder;
struct TrainConfig;
struct TrainingState;

// Adds them to the folder's spec. Throws UsageError if the run resumes with another architecture.
void complete_spec(const RunFolder& folder, const TrainConfig& config, const TrainingState& state);

}  // namespace rhea
