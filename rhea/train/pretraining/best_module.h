// The best weights of a run on indexed examples. They carry their own score, because metrics.jsonl lacks the steps that a replica
// has missed, and does not tell which examples and objective a loss is of.
#pragma once

#include "rhea/metrics/validation_history.h"

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct RunContext;
struct TrainConfig;

// Returns the run's folder, and then the others of its job: those of replicas, and that of a run without them.
std::vector<std::filesystem::path> folders_of_job(const TrainConfig& config);

// Makes the checkpoints of an indexed run record what its validation measures, for best_module_or_newest().
void record_validation_measure(RunContext& run);

// Returns the weights that a run, or a job of replicas, would end with at its newest checkpoint.
std::filesystem::path best_module_or_newest(const std::filesystem::path& run, const std::filesystem::path& newest);

// Saves the weights in best/, with these files. A failure only warns, since no checkpoint depends on them. A collective.
void save_as_best(RunContext& run, const std::map<std::string, std::string>& files);

// Saves them if this validation loss is the lowest that is comparable. A collective.
void save_module_if_best(RunContext& run, double loss);

// These two also consider the other replicas of a job. The second gives a finished run's model the best weights, and is a
// collective.
std::optional<ValidationPoint> score_of_best_module(const RunContext& run);
void restore_best_module(RunContext& run);

// Returns the step in best/ whose weights the model has, or 0 for those of the last checkpoint. If the recipe has changed them
// since end_run(), it saves them there first, beside the best ones. A collective.
std::int64_t step_of_selected_weights(RunContext& run);

}  // namespace rhea
