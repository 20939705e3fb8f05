// The state of a run, and the steps of a training loop on it. The loop is the recipe's: a TrainingRun calls nothing back, and
// each step also has an overload on plain parts.
#pragma once

#include "rhea/train/checks/token_mixing.h"
#include "rhea/train/gradients.h"
#include "rhea/train/plan/plan.h"
#include "rhea/train/run/bookkeeping.h"

namespace rhea {

struct ReplayDecision;

class TrainingRun {
 public:
  // Restores the parts from the plan's checkpoint, if it has one, and opens the logs. All must outlive the run. A collective.
  TrainingRun(const TrainingPlan& plan, const DataLoaders& loaders, TrainableModel& model, Optimizer& optimizer,
              Optimizer* outer_optimizer = nullptr);
  TrainingRun(const TrainingPlan&, DataLoaders&&, TrainableModel&, Optimizer&, Optimizer* = nullptr) = delete;
  TrainingRun(const TrainingRun&) = delete;
  TrainingRun& operator=(const TrainingRun&) = delete;
  ~TrainingRun() noexcept(false);  // throws Error if the recipe has not called end_run()

  // Makes a variable of the recipe part of the run: it gets its saved value now, and is in every checkpoint and healed state from
  // here on, so it must live until end_run(). A tensor with the name and shape of one in trained_parameters() is sharded like it;
  // all else must be equal on all ranks. Call it before the loop. A collective.
  void register_state(const std::string& name, std::vector<NamedTensor>& tensors);
  void register_state(const std::string& name, at::Tensor& tensor);
  void register_state(const std::string& name, double& number);
  void register_state(const std::string& name, std::int64_t& number);

  Progress& progress() { return progress_; }
  LrSchedule& schedule() { return schedule_; }
  // Returns optimizer.lr times the schedule's factor for this step.
  [[nodiscard]] double learning_rate() const;
  // The checkpointer, log and clock. end_step() and end_run() of bookkeeping.h take the run as this.
  RunContext& context() { return context_; }
  operator RunContext&() { return context_; }

 private:
  friend bool should_continue_training(TrainingRun& run);
  friend std::optional<std::vector<Batch>> begin_step(TrainingRun& run, LrSchedule& schedule);
  friend StepLosses compute_gradients(TrainingRun& run, std::span<const Microbatch> microbatches, const LossFunction& loss);
  friend StepLosses compute_gradients(TrainingRun& run, std::span<const Microbatch> microbatches, const Objective& objective);
  friend Update run_optimizer_step(TrainingRun& run, double lr, const StepTotals& totals);

  void add_state(const std::string& name, const std::function<TensorMap()>& read);
  void require_replicated_state();
  void check_token_mixing(bool is_next_token_loss);
  std::string explain_divergence();

  const TrainingPlan* plan_;
  LrSchedule schedule_;
  std::unique_ptr<OutlierGuard> guard_;
  Progress progress_;
  Budget budget_;
  TrainingState state_;
  std::shared_ptr<const ReplayDecision> replay_;  // reads the starting weights, before context_ restores others
  TokenMixing mixing_;                            // decides how the data is packed, before context_ restores its position
  RunContext context_;
  std::optional<std::size_t> probed_hooks_;  // none: the first step has been checked
  std::vector<Microbatch> last_microbatches_;
  std::int64_t updated_step_ = -1;
  std::int64_t batches_of_step_ = 0;
  bool has_compared_state_ = false;
  std::map<std::string, std::int64_t> unoptimized_versions_;
  std::map<const void*, std::int64_t> other_module_versions_;
};

// Returns false at a limit of the run, or after a stop signal.
bool should_continue_training(TrainingRun& run);
// Returns this rank's microbatches of the next step; none when the epochs are over. For a batch ramp, call it again within the
// step: the schedule then follows the larger steps.
std::vector<Microbatch> begin_step(TrainingRun& run);
// Returns them as the loader made them.
std::optional<std::vector<Batch>> begin_step(TrainingRun& run, LrSchedule& schedule);
// Both also apply adapter.dropout and adapter.replay.
StepLosses compute_gradients(TrainingRun& run, std::span<const Microbatch> microbatches, const LossFunction& loss);
StepLosses compute_gradients(TrainingRun& run, std::span<const Microbatch> microbatches, const Objective& objective);
// Also computes the gradient norm.
StepTotals compute_global_losses(TrainingRun& run, const StepLosses& losses);
Update run_optimizer_step(TrainingRun& run, double lr, const StepTotals& totals);

}  // namespace rhea
