// The steps of the grpo recipe between reading prompts and computing gradients. All that take a RunContext are collectives.
#pragma once

#include "rhea/data/loader/data_position.h"
#include "rhea/finetune/grpo/rewards.h"
#include "rhea/train/run/bookkeeping.h"

#include <filesystem>
#include <span>
#include <vector>

namespace rhea {

class DataLoaders;
class Episodes;
class FinetunePlan;
class HeldOutEvaluator;
struct Task;

// Returns whether the validation examples have reference answers. Throws UsageError for one in either loader that the reward
// cannot use, and warns of one that suggests another reward.
bool check_references(const FinetunePlan& plan, const DataLoaders& loaders, const Reward& reward);
// Does the same for the examples of a task.
bool check_references(const Task& task, const Reward& reward, bool warns);

// Ends a run that validates by reward.
void end_run(RunContext& run, HeldOutEvaluator& evaluator);

// Summarizes rollouts, saves them if that is due, and warns when no group gives a signal.
class RolloutLog {
 public:
  RolloutLog(const GrpoSection& config, RunContext& run);

  // Puts the step's mean reward, fraction of groups without a signal, completion length and truncated fraction before its
  // metrics, with each reward by its name, the entropy, and what else the episodes have measured.
  void add(const Episodes& episodes, StepTotals& totals);

 private:
  void save(std::span<const Rollout> batch) const;

  std::int64_t save_freq_;
  RunContext* run_;
  std::int64_t steps_without_signal_ = 0;  // consecutive
};

}  // namespace rhea
