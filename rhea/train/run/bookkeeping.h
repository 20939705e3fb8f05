// The bookkeeping around a training loop: resuming, logging, profiling, checkpointing and validation. The loop itself stays in
// the recipe, which calls these functions or any of their parts.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/objectives/objective.h"
#include "rhea/train/profiler.h"
#include "rhea/train/run_log.h"
#include "rhea/train/step.h"

#include <memory>
#include <optional>
#include <vector>

namespace rhea {

class LrSchedule;

// The parts of a run that the bookkeeping uses. All must outlive the RunContext.
struct RunParts {
  const TrainConfig& config;
  const World& world;
  const Layout& layout;
  const Tokenizer& tokenizer;
  const TrainingState& state;
  const Budget& budget;
  DataLoader* validation = nullptr;
};

struct RunContext : RunParts {
  // Restores `state` from the folder's checkpoint, if it has one, and opens the logs. Takes examples that were trained on earlier
  // out of `validation`, which becomes null if none is left. A collective.
  RunContext(RunFolder& folder, const RunParts& parts);

  Checkpointer checkpointer;
  RunLog log;
  Profiler profiler;
  TrainingClock clock;
  Objective objective;                              // of validation; cross entropy unless the recipe sets another
  std::int64_t validation_freq;                     // validation.freq, or the multiple of it that validation.max_overhead allows
  std::optional<std::int64_t> merged_batches = {};  // in each microbatch; chosen by the first to_microbatches()
  std::int64_t resumed_step = 0;                    // whose validation a stop may have cut short; 0: none
  std::string data_failure = {};                    // why a stream gave no next step; end_run() throws it after saving
};

// Fits the schedule to the length of the run and returns this rank's microbatches; nothing when the epochs are over,
// or when a stream has failed. With a stream it is a collective.
std::optional<std::vector<Batch>> begin_step(RunContext& run, LrSchedule& schedule);

// Moves a step's batches to the run's device. With training.merge_microbatches on a GPU, it joins as many as the memory plan
// allows. The first call is a collective.
std::vector<Microbatch> to_microbatches(std::span<const Batch> batches, RunContext& run);

// Counts the step, then logs, saves and validates if they are due.
void end_step(RunContext& run, const StepLosses& losses, const StepTotals& totals, Update update, double lr);

// Saves the last checkpoint unless `saves` is false, validates, and prints the summaries and the sample.
void end_run(RunContext& run, bool saves = true);

// Two parts of end_step(), for a step that advance() has counted.
void log_step(RunContext& run, const StepLosses& losses, const StepTotals& totals, double lr);
void validate_if_due(RunContext& run);

}  // namespace rhea
