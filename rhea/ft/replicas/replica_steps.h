// The bookkeeping of rhea/train/run/bookkeeping.h for a replica group: one group saves for all, and each validates alone.
#pragma once

#include "rhea/ft/replicas/replicas.h"
#include "rhea/train/run/bookkeeping.h"

namespace rhea {

// The overload of ft/build_replicas.h, for a recipe without a plan.
std::unique_ptr<Replicas> build_replicas(const FaultTolerantConfig& config, RunContext& run, ReplicaMesh& mesh,
                                         LrSchedule& schedule, std::function<StepTotals(std::span<const Microbatch>)> compute,
                                         std::function<Update(const StepTotals&)> update);

// The part of build_replicas() that makes a step of these two functions.
StepFunctions step_functions(RunContext& run, LrSchedule& schedule,
                             std::function<StepTotals(std::span<const Microbatch>)> compute,
                             std::function<Update(const StepTotals&)> update);

// Computes the gradients of the next step with the current quorum, and retries the same batch whenever a group fails. Returns
// nothing when the run is over.
std::optional<StepTotals> compute_with_quorum(RunContext& run, Replicas& replicas, LrSchedule& schedule);

void end_step(RunContext& run, const Replicas& replicas, ReplicaMesh& mesh, const StepLosses& losses, const StepTotals& totals,
              Update update, double lr);

// Leaves the quorum first, so that the other groups do not wait. Then saves, unless another group has saved this step or a
// later one.
void end_run(RunContext& run, std::unique_ptr<Replicas> replicas);

}  // namespace rhea
