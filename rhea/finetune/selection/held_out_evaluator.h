// Scores a fine-tune on its validation set, keeps the best weights, and tells when to decay or to stop early.
// A recipe gets one from build_evaluator(), in finetune/plan/finetune_plan.h.
//
// With eval.find_length it sets Progress::found_last_step. Otherwise evaluating never changes the training: the weights stay
// bitwise identical. Under FSDP, each rank unshards the model meanwhile.
// A signal during training's evaluations sets Progress::stopped, after which nothing more is scored.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/config/train_config.h"
#include "rhea/finetune/finetune_parts.h"
#include "rhea/finetune/selection/length_search.h"
#include "rhea/finetune/selection/model_selection.h"
#include "rhea/finetune/selection/recipe_metric.h"

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

class BestWeights;
class HeldOutScorer;
class LengthFinder;
struct FinetuneConfig;
struct Objective;
struct Pretrained;
struct RunModels;
struct ShippedAnswers;

// All non-const member functions are collectives.
class HeldOutEvaluator {
 public:
  // `config` and `base` must outlive the evaluator. Throws UsageError if neither the task nor the recipe has the metric that is
  // asked for.
  HeldOutEvaluator(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts, RecipeMetric metric);

  // Lets the objective of the run's validation decide, whenever that is not cross entropy. It must outlive the
  // evaluator.
  void follow_objective(const Objective& objective);

  // Takes up the history and the best weights of a run that resumes, and makes up for an evaluation that a kill prevented. If the
  // scorer has changed, the saved weights are scored again. The model is as before afterwards.
  void resume();

  // Evaluates if the step is due, and saves the weights to best/ if they are the best so far and are to be kept.
  void evaluate_if_due();

  // Tells whether this step's evaluation has used up eval.patience.
  [[nodiscard]] bool is_out_of_patience() const;

  // Evaluates the step that ended the run, unless that was done.
  void evaluate_last_step();

  // Loads the best weights into the model, if they are to be kept and are not the last.
  void restore_best();
  // Makes the model, as it is now, the result: scores it and saves it, unless that was done. write_results() calls it.
  void select_model();
  // Decides whether that model's answers are exact, and calibrates their confidence. write_results() calls it.
  const ShippedAnswers& measure_answers(const Pretrained& base);

  // For a recipe without a held-out loss: log its metric as the validation result, every validation.freq steps and before
  // end_run(). An evaluation of the same step reuses the responses.
  void validate_if_due();
  void validate_last_step();

  // Writes eval/, which compares the selected weights with the base, and prints it. Returns false if a signal came.
  // write_results() calls it.
  bool compare_and_print(const RunModels& models);

  [[nodiscard]] const FinetuneParts& parts() const { return parts_; }
  [[nodiscard]] const std::optional<Task>& task() const;
  // Tells whether a signal has cut the evaluations at the end short.
  [[nodiscard]] bool was_interrupted() const { return was_interrupted_; }
  // Returns the step whose weights restore_best() has loaded; 0: the model has the last ones.
  [[nodiscard]] std::int64_t restored_step() const;

 private:
  void score_if_due();

  FinetuneParts parts_;
  std::shared_ptr<HeldOutScorer> scorer_;
  std::shared_ptr<LengthFinder> length_;
  std::shared_ptr<BestWeights> best_;
  std::shared_ptr<ShippedAnswers> answers_;
  bool was_interrupted_ = false;
};

}  // namespace rhea
