// What replicas of a fine-tune need beside replica_steps.h. Each has a run folder of its own, as finetune writes it, and
// evaluates alone. A replica that rejoins gets the evaluation history and the best weights together with the trained state.
#pragma once

#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/ft/config/finetune_replica_config.h"
#include "rhea/ft/replicas/replica_steps.h"

namespace rhea {

class RunFolder;
struct Provenance;

class ReplicaEvaluator {
 public:
  // Builds and resumes a HeldOutEvaluator. All arguments must outlive this object.
  ReplicaEvaluator(const FinetuneReplicaConfig& config, const Pretrained& base, const FinetuneParts& parts, RunFolder& folder,
                   ReplicaMesh& mesh);

  // Evaluates without the other replicas, and sets Progress::stopped_early.
  void evaluate_if_due();

  // Returns the evaluator itself, for use after the replica has left the quorum.
  HeldOutEvaluator& alone() { return *evaluator_; }

  // Returns the history and the best weights, as files of a state.
  [[nodiscard]] std::map<std::string, std::string> files() const;
  // Replaces this replica's own by those in a received state, which the model has already.
  void adopt(const std::filesystem::path& state);

 private:
  void resume();

  const FinetuneReplicaConfig* config_;
  const Pretrained* base_;
  FinetuneParts parts_;
  RunFolder* folder_;
  ReplicaMesh* mesh_;
  std::unique_ptr<HeldOutEvaluator> evaluator_;
};

// As for pre-training. The replicas also compare their base models and precisions.
std::unique_ptr<Replicas> build_replicas(const FinetuneReplicaConfig& config, const Provenance& plan, RunContext& run,
                                         ReplicaMesh& mesh, LrSchedule& schedule, ReplicaEvaluator& evaluator,
                                         std::function<StepTotals(std::span<const Microbatch>)> compute,
                                         std::function<Update(const StepTotals&)> update);

}  // namespace rhea
