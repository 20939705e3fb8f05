// The plan of a run that starts from a pretrained model, and the builders and steps that such a recipe adds to pre-training.
#pragma once

#include "rhea/config/recipes/indexed_config.h"
#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/plan/training_run.h"

namespace rhea {

// Architecture, weights, tokenizer, chat template and stop tokens all come from the base model.
class FinetunePlan : public TrainingPlan {
 public:
  FinetunePlan(const FinetuneConfig& config, const World& world, const DryRun* dry_run = nullptr);
  FinetunePlan(const FinetuneConfig&, World&&) = delete;
  // Plans a run on indexed examples, as IndexedPlan does (train/plan/indexed_plan.h). It has no evaluator: end_run() loads the
  // weights with the lowest validation loss.
  FinetunePlan(const IndexedFinetuneConfig& config, const World& world, std::int64_t examples, std::uint64_t content_hash);
  FinetunePlan(const IndexedFinetuneConfig&, World&&, std::int64_t, std::uint64_t) = delete;

  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method)
  [[nodiscard]] const FinetuneConfig& config() const { return static_cast<const FinetuneConfig&>(*config_); }
  [[nodiscard]] const Pretrained& base() const { return base_; }
  [[nodiscard]] const Provenance& provenance() const { return provenance_; }
  [[nodiscard]] const Pretrained& teacher() const { return teacher_; }  // if the config has one

 private:
  void plan_teacher(bool needs_weights);
  void plan_examples(const Model& shapes);

  Pretrained base_;
  Pretrained teacher_;
  Provenance provenance_;
  std::unique_ptr<Tokenizer> data_tokenizer_;  // that the dataset refers to, if the run has another with the same ids
};

// Loads the base, whose frozen weights stay memory-mapped, and adds an adapter or unfreezes all weights.
TrainableModel build_model(const FinetunePlan& plan);
// Does the same over process groups that the caller owns, such as those of a ReplicaMesh.
TrainableModel build_model(const FinetunePlan& plan, const ParallelGroups& groups);

FinetuneParts finetune_parts(RunContext& run);

// The rest are collectives. Returns the evaluator, with the scores and the best weights of a run that resumes. If the recipe
// assigns run.context().objective, that objective selects the weights and finds the run's length.
HeldOutEvaluator build_evaluator(const FinetunePlan& plan, TrainingRun& run, RecipeMetric metric = {});
// Scores the held-out examples and keeps the best weights. That may begin the decay, or end the run.
void evaluate_if_due(TrainingRun& run, HeldOutEvaluator& evaluator);
// Scores the model as it is now, takes the best weights if the run selects them, and writes adapter/ or model/. With
// result.merged_model, the model's adapter is merged afterwards.
void write_results(const FinetunePlan& plan, HeldOutEvaluator& evaluator);
// Writes the model as it is now, without scores. For a run that has no evaluator.
void write_results(const FinetunePlan& plan, TrainingRun& run);

}  // namespace rhea
