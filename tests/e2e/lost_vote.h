// Included before a fault-tolerant recipe. With RHEA_TEST_DIES_AT=N, it then dies in step N between the all-reduce and the vote.
#pragma once

#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/replica_steps.h>
#include <rhea/recipe.h>

#include <cstdlib>
#include <thread>

auto build_doomed_replicas(const rhea::FaultTolerantConfig& config, rhea::TrainingRun& run, rhea::ReplicaMesh& mesh,
                           rhea::LrSchedule& schedule, const auto& compute, const auto& update) {
  const auto compute_and_die = [&run, compute](std::span<const rhea::Microbatch> microbatches) {
    rhea::StepTotals totals = compute(microbatches);
    const char* last = std::getenv("RHEA_TEST_DIES_AT");
    if (last != nullptr && std::to_string(run.progress().step + 1) == last) {
      std::this_thread::sleep_for(std::chrono::seconds(2));  // until the others have got its messages
      std::_Exit(0);
    }
    return totals;
  };
  return build_replicas(config, run, mesh, schedule, compute_and_die, update);
}

#define build_replicas build_doomed_replicas  // NOLINT(readability-identifier-naming)
