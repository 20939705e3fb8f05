// Evaluation during fine-tuning: scores on the validation set, the best checkpoint, early stopping, and base against tuned.
//
//   run.evaluator = build_evaluator(config, base, run);  // end_step() and write_results() then call it
//
// Evaluating never changes the training: the weights stay bitwise identical. Under FSDP, each rank unshards the model meanwhile.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/scores/results.h"
#include "rhea/train/evaluation/eval_history.h"

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

namespace rhea {

struct FinetuneConfig;
struct Pretrained;
struct RunContext;

// All member functions are collectives.
class Evaluator {
 public:
  // `run` must outlive the evaluator. Throws UsageError if the task lacks config.metric.
  Evaluator(EvaluatorConfig config, Task task, RunContext& run);

  // Evaluates if the step is due, keeps the best weights, and sets Progress::stopped_early when patience has run out.
  void evaluate_if_due();

  // Loads the best weights into the model if they are to be kept, compares it with the base, and writes eval/. Returns the text
  // to print; it is empty if a signal came meanwhile.
  std::string finish(const Pretrained& base);

 private:
  std::optional<std::vector<Outcome>> outcomes_of(Model& model, const std::string& title, bool generates = true);
  std::optional<EvalEntry> evaluate_step(bool generates);
  void keep_if_best(const EvalEntry& entry);
  [[nodiscard]] std::optional<EvalEntry> read_best() const;
  [[nodiscard]] std::string advice(std::int64_t result_step) const;

  EvaluatorConfig config_;
  Task task_;
  RunContext* run_;
  std::filesystem::path folder_;  // of the run
  std::string examples_, metric_;
  EvalHistory history_;
  std::optional<EvalEntry> best_;               // of the weights in best/
  std::optional<std::vector<Outcome>> latest_;  // of the step latest_step_
  std::int64_t latest_step_ = -1;
};

// Returns an evaluator on the run's validation set; null without one, or with eval.enable=false. A collective.
std::shared_ptr<Evaluator> build_evaluator(const FinetuneConfig& config, const Pretrained& base, RunContext& run);

}  // namespace rhea
