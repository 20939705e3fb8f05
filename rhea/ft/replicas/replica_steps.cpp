#include "rhea/ft/replicas/replica_steps.h"

#include "rhea/config/train_config.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/replicas/save_claim.h"
#include "rhea/models/model.h"
#include "rhea/ops/random/generator.h"
#include "rhea/train/run_length.h"

namespace rhea {
namespace {

// A replica that has healed takes over the job's training time. Its own setup does not count, even before its first step.
void catch_up_clock(RunContext& run) {
  run.clock.start_once();
  if (run.clock.seconds() < run.state.progress.seconds) {
    run.clock = TrainingClock(run.state.progress.seconds);
    run.clock.start_once();
  }
}

// A replica that replays an update must draw what the others drew.
void seed_update(const RunContext& run) {
  ops::seed_generators(run.world.device(), stream_key(run.config.debug.seed, fmt::format("update {}", run.state.progress.step)));
}

}  // namespace

StepFunctions step_functions(RunContext& run, LrSchedule& schedule,
                             std::function<StepTotals(std::span<const Microbatch>)> compute,
                             std::function<Update(const StepTotals&)> update) {
  StepFunctions functions;
  functions.goes_on = [&run] {
    run.state.model.begin_loop();
    const DataLoader& loader = run.state.loader;
    const bool has_data = loader.is_streaming() || loader.steps_left() != 0;
    return has_data && should_continue_training(run.state.progress, run.budget);
  };
  functions.read = [&run, &schedule] {
    plan_run_length(run.state.progress, run.budget, run.state.loader.steps_left(), schedule);
    return run.state.loader.next_step();
  };
  functions.add_up = [&run, compute = std::move(compute)](std::span<const Microbatch> microbatches) {
    catch_up_clock(run);
    return compute(microbatches);
  };
  functions.update = [&run, update = std::move(update)](const StepTotals& totals) {
    Progress& progress = run.state.progress;
    seed_update(run);
    advance(progress, totals, update(totals), run.state.model, run.config.training.seq_len);
    progress.stopped = false;  // it was another group that stopped
    progress.loss = run.log.is_due(progress, run.budget) ? totals.loss : progress.loss;
  };
  return functions;
}

std::optional<StepTotals> compute_with_quorum(RunContext& run, Replicas& replicas, LrSchedule& schedule) {
  while (replicas.begin_step()) {
    const DataPosition position = run.state.loader.position();
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;
    }
    if (const auto totals = replicas.attempt(*batches)) {
      seed_update(run);
      return totals;
    }
    run.state.loader.seek(position);
  }
  return std::nullopt;
}

void end_step(RunContext& run, const Replicas& replicas, ReplicaMesh& mesh, const StepLosses& losses, const StepTotals& totals,
              Update update, double lr) {
  Progress& progress = run.state.progress;
  advance(progress, totals, update, run.state.model, run.config.training.seq_len);
  progress.stopped = replicas.is_leaving();
  log_step(run, losses, totals, lr);
  if (replicas.saves()) {
    mesh.alone([&run] { run.checkpointer.save_if_due(run.state); });  // which may run the model
  }
  mesh.alone([&run] { validate_if_due(run); });
  progress.stopped = replicas.is_leaving();  // a signal during validation takes effect once the other groups know of it
}

void end_run(RunContext& run, std::unique_ptr<Replicas> replicas) {
  run.state.progress.stopped |= replicas->is_leaving();
  const bool is_writer = replicas->saves();
  replicas.reset();
  const SaveClaim claim(run, is_writer);
  end_run(run, claim.must_save());
}

}  // namespace rhea
