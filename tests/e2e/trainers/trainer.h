// The parts of a generated trainer's loop in Rhea, which a plain run and a replica share.
#pragma once

#include "tests/e2e/trainers/objective.h"
#include "tests/e2e/trainers/rhea_network.h"

#include <memory>
#include <span>

namespace trainers {

// Where the process kills itself: "start", "forward", "backward", "between", "second_forward" or "second_backward" within
// compute(). If the step does not come to that point, it dies at the end of compute().
struct Kill {
  std::int64_t step = -1;  // the number of steps before it; -1: never
  std::string point;
};

class Trainer {
 public:
  // Loads and freezes the built model, and starts or resumes the run.
  Trainer(const Habits& habits, const rhea::TrainingPlan& plan, const rhea::DataLoaders& loaders, RheaNetwork& network,
          Records& records, Kill kill);

  rhea::TrainingRun& run() { return *run_; }
  [[nodiscard]] const rhea::StepLosses& losses() const { return losses_; }

  rhea::StepTotals compute(std::span<const rhea::Microbatch> microbatches);
  rhea::Update update(const rhea::StepTotals& totals);
  void after_step();  // of end_step()
  void after_run();   // of end_run()

 private:
  std::int64_t step() { return run_->progress().step; }
  void start_run(const rhea::TrainingPlan& plan, const rhea::DataLoaders& loaders);
  void register_average();
  Examples fetch(const rhea::Microbatch& batch);
  rhea::Objective objective(const Pass& pass, const std::string& prefix_of_points);
  void compute_gradients_uphill(std::span<const rhea::Microbatch> microbatches);
  void edit_gradients();
  void log_gradients(rhea::StepTotals& totals);
  void swap_average();
  double validation_loss();
  void reach(const std::string& point);

  const Habits& habits_;
  RheaNetwork& network_;
  rhea::TrainableModel& model_;
  Records& records_;
  Kill kill_;
  std::vector<rhea::NamedTensor> average_;
  std::unique_ptr<rhea::Optimizer> optimizer_;
  std::optional<rhea::TrainingRun> run_;
  Targets targets_;
  rhea::StepLosses losses_;
};

}  // namespace trainers
