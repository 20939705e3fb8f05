// The best weights of a run on indexed examples. They carry their own score, because metrics.jsonl lacks the steps that a replica
// has missed, and does not tell which examples and objective a loss is of.
#pragma once

#include "rhea/metrics/validation_history.h"

#include <map>
#include <optional>
#include <string>

namespace rhea {

struct RunContext;

// Saves the weights in best/, with these files. A failure only warns, since no checkpoint depends on them. A collective.
void save_as_best(RunContext& run, const std::map<std::string, std::string>& files);

// Saves them if this validation loss is the lowest that is comparable. A collective.
void save_module_if_best(RunContext& run, double loss);

// These two also consider the other replicas of a job. The second gives a finished run's model the best weights, and is a
// collective.
std::optional<ValidationPoint> score_of_best_module(const RunContext& run);
void restore_best_module(RunContext& run);

}  // namespace rhea
