// What replicas of a fine-tune need beside replica_steps.h. Each has a run folder of its own, as finetune writes it, and
// evaluates alone. A replica that rejoins gets the evaluation history and the best weights together with the trained state.
#pragma once

#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/ft/config/finetune_replica_config.h"
#include "rhea/ft/replicas/replica_steps.h"

namespace rhea {

class FinetunePlan;
class RunFolder;
class TrainingRun;
struct Provenance;

class ReplicaEvaluator {
 public:
  // Builds and resumes a HeldOutEvaluator, as build_evaluator() does. The plan, the run and the mesh must outlive this object.
  ReplicaEvaluator(const FinetunePlan& plan, TrainingRun& run, ReplicaMesh& mesh, RecipeMetric metric = {});

  // Evaluates without the other replicas, and sets Progress::stopped_early. In GRPO it validates too.
  void evaluate_if_due();

  // Returns the evaluator itself, for use after the replica has left the quorum.
  HeldOutEvaluator& alone() { return *evaluator_; }

  // Returns the history and the best weights, as files of a state.
  [[nodiscard]] std::map<std::string, std::string> files() const;
  // Replaces this replica's own by those in a received state, which the model has already.
  void adopt(const std::filesystem::path& state);

 private:
  void resume();

  const FinetuneConfig* config_;
  const Pretrained* base_;
  FinetuneParts parts_;
  RunFolder* folder_;
  ReplicaMesh* mesh_;
  RecipeMetric metric_;
  const Objective* objective_ = nullptr;
  std::unique_ptr<HeldOutEvaluator> evaluator_;
};

// Ends the run as in replica_steps.h. In GRPO it validates the last step too.
void end_run(RunContext& run, std::unique_ptr<Replicas> replicas, ReplicaEvaluator& evaluator);

}  // namespace rhea
