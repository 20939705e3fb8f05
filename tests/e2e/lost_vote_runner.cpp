// The DiLoCo recipe. With RHEA_TEST_DIES_AT=N, it dies in round N between the all-reduce and the vote.
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/local_weights.h>
#include <rhea/ft/replicas/replica_steps.h>
#include <rhea/recipe.h>

#include <cstdlib>
#include <thread>

namespace {

auto build_doomed_replicas(const rhea::DilocoConfig& config, rhea::TrainingRun& run, rhea::ReplicaMesh& mesh,
                           rhea::LrSchedule& schedule, const auto& compute, const auto& update) {
  const auto compute_and_die = [&run, compute](std::span<const rhea::Microbatch> round) {
    rhea::StepTotals totals = compute(round);
    const char* last = std::getenv("RHEA_TEST_DIES_AT");
    if (last != nullptr && std::to_string(run.progress().step + 1) == last) {
      std::this_thread::sleep_for(std::chrono::seconds(2));  // until the others have got its messages
      std::_Exit(0);
    }
    return totals;
  };
  return build_replicas(config, run, mesh, schedule, compute_and_die, update);
}

}  // namespace

#define build_replicas build_doomed_replicas  // NOLINT(readability-identifier-naming)
#include "../../recipes/pretrain_diloco.cpp"  // NOLINT(bugprone-suspicious-include)
