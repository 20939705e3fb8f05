// Makes any recipe fault-tolerant. docs/fault_tolerance.md shows the changes to a plain one.
#pragma once

#include "rhea/ft/config/with_replicas.h"
#include "rhea/ft/finetune/finetune_replicas.h"
#include "rhea/train/plan/training_run.h"

namespace rhea {

// Connects to the lighthouse. `compute` runs forward, backward and every collective between replicas, which it must do in the
// same order with any microbatches, even empty ones. If a replica fails, what it has written to the weights and to registered
// state is undone, and it is called again. `update` changes the weights and any state of the recipe.
//
// A replica that heals calls only `update`, once for each step that it has missed. So `update` may depend on `compute` only
// through the totals, the gradients, the weights, which of them are frozen, and registered state.
//
// The replicas compare all settings that change what is learned, the recipe's own included, and the run's identity: the data with
// its columns, the base model, the teacher, the reward program, and what RunIdentity::add_input() has added.
//
// A fine-tune passes its evaluator, whose history and best weights then travel with a replica's state.
std::unique_ptr<Replicas> build_replicas(const FaultToleranceConfig& config, const TrainingPlan& plan, TrainingRun& run,
                                         ReplicaMesh& mesh, std::function<StepTotals(std::span<const Microbatch>)> compute,
                                         std::function<Update(const StepTotals&)> update, ReplicaEvaluator* evaluator = nullptr);

}  // namespace rhea
