#include "tests/e2e/trainers/oracle.h"

#include <rhea/train/plan/indexed_plan.h>
#include <rhea/train/validate.h>

#include <ATen/ops/zeros.h>

namespace trainers {
namespace {

// The noise is drawn now, so it cannot depend on where the objective asks for it.
Examples with_drawn_noise(const Habits& habits, rhea::TrainingRun& run, const rhea::Microbatch& batch) {
  Examples examples = examples_of(habits, batch);
  rhea::TensorMap noise;
  if (habits.has_noise) {
    for (const char* name : {"student", "teacher"}) {
      noise[name] = rhea::example_randn(run, batch, name, {kFeatures});
    }
  }
  examples.noise = [noise](const std::string& name) { return noise.at(name); };
  return examples;
}

rhea::ObjectiveSums no_loss(rhea::Model& /*model*/, const rhea::Microbatch& /*batch*/) {
  return {.loss = at::zeros({})};
}

std::vector<Examples> read_validation(const Habits& habits, rhea::TrainingRun& run) {
  std::vector<Examples> batches;
  const auto collect = [&](rhea::Model& model, const rhea::Microbatch& batch) {
    batches.push_back(with_drawn_noise(habits, run, batch));
    return no_loss(model, batch);
  };
  const rhea::RunContext& context = run;
  if (context.validation != nullptr) {
    rhea::validate(context.state.model, *context.validation, -1, context.layout, at::kCPU, {.evaluate = collect});
  }
  return batches;
}

}  // namespace

Curriculum read_curriculum(const Habits& habits, rhea::TrainingRun& run) {
  Curriculum curriculum;
  run.context().objective = {.evaluate = no_loss};
  while (should_continue_training(run)) {
    const std::vector<rhea::Microbatch> microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;
    }
    curriculum.steps.push_back(with_drawn_noise(habits, run, microbatches.front()));
    curriculum.rates.push_back(run.learning_rate());
    ++run.progress().step;
    ++run.progress().schedule_step;
  }
  curriculum.validation = read_validation(habits, run);
  run.progress().stopped = true;  // so that it scores and saves nothing
  rhea::end_run(run, /*saves=*/false);
  return curriculum;
}

}  // namespace trainers
