// Each replica selects the best step from its own scores, so a near tie can go different ways on different hardware. A replica
// that sends its state holds a copy of it and of the best weights, which the memory plan does not count. The metrics.jsonl of one
// that rejoins lacks the steps that it missed.
#include "rhea/ft/finetune/finetune_replicas.h"

#include "rhea/core/files.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/grpo/rollout_steps.h"
#include "rhea/finetune/plan/finetune_plan.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/ft/finetune/best_copies.h"
#include "rhea/train/run_folder.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kHistoryCopy = "history.copy";

// Prompts have no loss.
bool validates_by_metric(const TrainConfig& config) {
  return config.unsharded_models().generates;
}

}  // namespace

ReplicaEvaluator::ReplicaEvaluator(const FinetunePlan& plan, TrainingRun& run, ReplicaMesh& mesh, RecipeMetric metric)
    : config_(&plan.config()),
      base_(&plan.base()),
      parts_(finetune_parts(run)),
      folder_(&plan.folder()),
      mesh_(&mesh),
      metric_(std::move(metric)),
      objective_(&run.context().objective) {
  if (validates_by_metric(*config_)) {
    run.context().validation = nullptr;
  }
  resume();
}

void ReplicaEvaluator::resume() {
  mesh_->alone([this] {
    evaluator_ = std::make_unique<HeldOutEvaluator>(*config_, *base_, parts_, metric_);
    if (objective_ != nullptr) {
      evaluator_->follow_objective(*objective_);
    }
    evaluator_->resume();
  });
  parts_.state.progress.stopped_early = evaluator_->is_out_of_patience();
}

void ReplicaEvaluator::evaluate_if_due() {
  mesh_->alone([this] {
    if (validates_by_metric(*config_)) {
      evaluator_->validate_if_due();
    }
    evaluator_->evaluate_if_due();
  });
  parts_.state.progress.stopped_early = evaluator_->is_out_of_patience();
}

std::map<std::string, std::string> ReplicaEvaluator::files() const {
  const fs::path run = config_->job.dump_folder;
  std::map<std::string, std::string> files = files_of_best_weights(run, parts_.world);
  if (parts_.world.rank() == 0 && fs::exists(run / kHistoryName)) {
    files.emplace(kHistoryCopy, read_file(run / kHistoryName));
  }
  return files;
}

// Leaves the folder as if this replica had trained up to here, and resumes from it.
void ReplicaEvaluator::adopt(const fs::path& state) {
  const fs::path run = config_->job.dump_folder;
  if (fs::exists(state / kHistoryCopy)) {
    write_file_atomically(run / kHistoryName, read_file(state / kHistoryCopy));
  } else if (parts_.world.rank() == 0) {
    fs::remove(run / kHistoryName);
  }
  adopt_best_weights(state, run, parts_.world);
  parts_.checkpointer.finish(parts_.state, /*run_is_complete=*/false);
  folder_->look_again();
  resume();
}

void end_run(RunContext& run, std::unique_ptr<Replicas> replicas, ReplicaEvaluator& evaluator) {
  if (!validates_by_metric(run.config)) {
    end_run(run, std::move(replicas));
    return;
  }
  run.state.progress.stopped |= replicas->is_leaving();
  replicas.reset();
  end_run(run, evaluator.alone());
}

}  // namespace rhea
