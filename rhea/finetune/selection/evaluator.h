// Scores a fine-tune on a task while it trains and at its end. build_evaluator.h has the builder.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/scores/results.h"
#include "rhea/finetune/selection/eval_history.h"
#include "rhea/finetune/selection/extra_scores.h"

#include <filesystem>
#include <optional>
#include <string>

namespace rhea {

struct RunContext;

// All member functions are collectives.
class Evaluator {
 public:
  // `run` must outlive the evaluator. Throws UsageError if the task lacks config.metric.
  Evaluator(EvaluatorConfig config, Task task, RunContext& run, ExtraScores extra = {});

  // Scores preference pairs with the starting model, so that later evaluations have a reward accuracy.
  void score_reference(Model& base);

  // Evaluates if the step is due, keeps the best weights, and sets Progress::stopped_early when patience has run out.
  void evaluate_if_due();

  // Scores the last step, and loads the best weights into the model if they are to be kept. Returns false if a signal came
  // meanwhile.
  bool select_result();

  // Compares that result with the base and writes eval/. Returns the text to print. It does not run the trained model.
  std::string compare_with(Model& base);

 private:
  std::optional<std::vector<Outcome>> outcomes_of(Model& model, const std::string& title, bool generates = true);
  std::optional<EvalEntry> evaluate_step(bool generates);
  void keep_if_best(const EvalEntry& entry);
  std::optional<EvalEntry> resume_best();
  // Tells whether the metric `loss` is what the run minimizes.
  [[nodiscard]] bool trains_on_loss() const;
  [[nodiscard]] std::string advice(std::int64_t result_step) const;

  EvaluatorConfig config_;
  Task task_;
  RunContext* run_;
  ExtraScores extra_;
  std::filesystem::path folder_;  // of the run
  std::string examples_, metric_;
  EvalHistory history_;
  std::optional<EvalEntry> best_;                  // of the weights in best/
  std::optional<std::vector<Outcome>> latest_;     // of the step latest_step_
  std::optional<std::vector<Outcome>> reference_;  // from score_reference()
  std::int64_t latest_step_ = -1;
};

}  // namespace rhea
