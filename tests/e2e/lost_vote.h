// Included before a fault-tolerant recipe. With RHEA_TEST_DIES_AT=N, it then dies in step N between the all-reduce and the vote.
#pragma once

#include <rhea/ft/build_replicas.h>
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/replica_steps.h>
#include <rhea/recipe.h>

#include <cstdlib>
#include <thread>
#include <tuple>

// The first four arguments differ between the recipes.
auto build_doomed_replicas(const auto& config, auto& second, auto& third, auto& fourth, const auto& compute, const auto& update) {
  rhea::TrainingRun& run = std::get<rhea::TrainingRun&>(std::tie(second, third));
  const auto compute_and_die = [&run, compute](std::span<const rhea::Microbatch> microbatches) {
    rhea::StepTotals totals = compute(microbatches);
    const char* last = std::getenv("RHEA_TEST_DIES_AT");
    if (last != nullptr && std::to_string(run.progress().step + 1) == last) {
      std::this_thread::sleep_for(std::chrono::seconds(2));  // until the others have got its messages
      std::_Exit(0);
    }
    return totals;
  };
  return build_replicas(config, second, third, fourth, compute_and_die, update);
}

#define build_replicas build_doomed_replicas  // NOLINT(readability-identifier-naming)
