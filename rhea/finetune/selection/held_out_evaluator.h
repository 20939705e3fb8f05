// Scores a fine-tune on its validation set, keeps the best weights, and tells when to decay or to stop early.
//
//   HeldOutEvaluator evaluator = build_held_out_evaluator(config, base, parts);
//   evaluator.resume();
//   while (...) {
//     ...
//     evaluator.evaluate_if_due();
//     progress.stopped_early = evaluator.is_out_of_patience();
//   }
//   evaluator.evaluate_last_step();
//   evaluator.restore_best();
//
// With eval.find_length it sets Progress::found_last_step. Otherwise evaluating never changes the training: the weights stay
// bitwise identical. Under FSDP, each rank unshards the model meanwhile.
// A signal during training's evaluations sets Progress::stopped, after which nothing more is scored.
#pragma once

#include "rhea/config/eval_config.h"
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

struct FinetuneConfig;
struct Pretrained;
struct ScoringCost;

// What an evaluator scores, and how.
struct EvaluatorSetup {
  EvaluatorConfig config;
  std::optional<Task> task = {};  // without one, nothing is evaluated
  RecipeMetric metric = {};
  std::function<std::unique_ptr<Model>()> load_base = {};  // for RecipeMetric::compare; empty: the caller calls score_base()
  std::function<Task()> validation_task = {};              // for validate_if_due(); empty: there is no validation set
};

// Returns the setup for the validation set of a fine-tune. It has no task without one, with eval.enable=false, or if the
// unsharded model would not fit in memory. `base` must outlive it. A collective.
EvaluatorSetup evaluator_setup(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                               RecipeMetric metric);

// All non-const member functions are collectives.
class HeldOutEvaluator {
 public:
  // `training` must outlive the evaluator. Throws UsageError if neither the task nor the recipe has the metric that is asked for.
  HeldOutEvaluator(const TrainConfig& training, EvaluatorSetup setup, const FinetuneParts& parts);

  // Takes up the history and the best weights of a run that resumes, and makes up for an evaluation that a kill prevented. If the
  // scorer has changed, the saved weights are scored again. The model is as before afterwards. A second call does nothing.
  void resume();

  // Evaluates if the step is due, and saves the weights to best/ if they are the best so far and are to be kept.
  void evaluate_if_due();

  // Tells whether this step's evaluation has used up eval.patience.
  [[nodiscard]] bool is_out_of_patience() const;

  // Evaluates the step that ended the run, unless that was done.
  void evaluate_last_step();

  // Loads the best weights into the model, if they are to be kept and are not the last.
  void restore_best();

  // For a recipe without a held-out loss: log its metric as the validation result, every validation.freq steps and before
  // end_run(). An evaluation of the same step reuses the responses.
  void validate_if_due();
  void validate_last_step();

  // Scores the starting model, unless that was done.
  void score_base(Model& base);

  // Writes eval/, which compares the selected weights with the base, and returns the text to print.
  std::string compare_with_base();

  [[nodiscard]] const std::optional<Task>& task() const { return task_; }
  // Tells whether a signal has cut the evaluations at the end short.
  [[nodiscard]] bool was_interrupted() const { return was_interrupted_; }
  // Returns the step whose weights restore_best() has loaded; 0: the model has the last ones.
  [[nodiscard]] std::int64_t restored_step() const { return has_other_weights_ ? latest_.step : 0; }
  // Return the outcomes of the selected weights and of the base; none before they are scored.
  [[nodiscard]] std::span<const Outcome> outcomes() const { return latest_.outcomes; }
  [[nodiscard]] std::span<const Outcome> base_outcomes() const { return base_outcomes_; }

 private:
  struct Evaluation {
    std::int64_t step = -1;
    std::vector<Outcome> outcomes = {};  // none: a signal came
  };

  std::vector<Outcome> score(Model& model, const Task& task, const std::string& title, bool generates = true);
  const Evaluation& score_current_step();
  EvalEntry entry_of(const Evaluation& evaluation) const;
  void record(const Evaluation& evaluation);
  void add_to_history(const EvalEntry& entry);
  void keep_as_best(const EvalEntry& entry);
  void load_weights(const std::filesystem::path& checkpoint);
  void score_if_due();
  void validate();
  [[nodiscard]] bool is_probe_due() const;
  [[nodiscard]] bool trains_on_loss() const;
  [[nodiscard]] std::string advice() const;

  [[nodiscard]] std::string next_commands() const;

  // plan_evaluations.cpp
  void begin_length_search();
  void rank_as_search();
  [[nodiscard]] bool has_best_of_search() const;
  void fall_back_on_fixed_length(const std::string& reason);
  [[nodiscard]] bool is_check_due() const;
  void update_length();
  [[nodiscard]] std::int64_t task_tokens() const;
  [[nodiscard]] ScoringCost expected_scoring() const;

  // resume_selection.cpp
  [[nodiscard]] FoundSelection find_selection() const;
  std::optional<EvalEntry> score_saved(const SavedWeights& weights);
  bool verify_scores(FoundSelection& found);
  bool score_candidates(SelectionPlan& plan, const FoundSelection& found);
  void require_copy_of_results(const SelectionPlan& plan) const;
  void adopt_history(const SelectionPlan& plan);
  void adopt_best(const SelectionPlan& plan);
  bool resume_selection();
  void set_aside(const SavedWeights& weights, const std::string& suffix) const;
  void warn_of_lost_best() const;

  const TrainConfig* training_;
  EvaluatorConfig config_;
  std::optional<Task> task_;
  std::function<Task()> build_validation_task_;
  std::optional<Task> validation_task_;
  std::function<std::unique_ptr<Model>()> load_base_;
  RecipeMetric metric_;
  FinetuneParts parts_;
  std::filesystem::path folder_;  // of the run
  ScorerId id_;
  SelectionRule rule_;
  std::optional<LengthSearch> search_;  // with eval.find_length, if the held-out examples can decide
  std::vector<EvalEntry> history_;
  std::optional<EvalEntry> best_;  // of the weights in best/
  Evaluation latest_;              // the last complete one of the weights in the model
  std::vector<Outcome> base_outcomes_;
  bool has_other_weights_ = false;  // the model's are not those of the run's step
  bool ranks_as_search_ = false;    // by length_search_rule()
  bool has_resumed_ = false;
  bool was_interrupted_ = false;
};

// Returns the evaluator for evaluator_setup(). `config` must outlive it too.
HeldOutEvaluator build_held_out_evaluator(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                                          RecipeMetric metric = {});

}  // namespace rhea
