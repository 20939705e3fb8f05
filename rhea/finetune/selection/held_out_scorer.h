// Scores weights on the held-out examples of a run. Scores belong to weights, not to a step: a recipe may change the model at any
// time.
#pragma once

#include "rhea/eval/confidence/task_confidence.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/finetune/selection/held_out_evaluator.h"

namespace rhea {

// What an evaluator scores, and how.
struct EvaluatorSetup {
  EvaluatorConfig config;
  std::optional<Task> task = {};  // without one, nothing is evaluated
  RecipeMetric metric = {};
  std::function<std::unique_ptr<Model>()> load_base = {};  // for RecipeMetric::compare
  std::function<Task()> validation_task = {};              // for validate_if_due(); empty: there is no validation set
};

// Returns the setup for the validation set of a fine-tune. It has no task without one, or with eval.enable=false. `base` must
// outlive it. A collective.
EvaluatorSetup evaluator_setup(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                               RecipeMetric metric);

// Returns the task of a validation set. Throws UsageError for settings that do not fit it.
Task held_out_task(const EvaluatorConfig& config, const Pretrained& base, const DataLoader& validation,
                   const Tokenizer& tokenizer, bool keeps_prompts = false, const DocumentScoring& scoring = {});

// Returns the rule for eval.metric. Throws UsageError if neither the task nor the recipe has that metric.
SelectionRule selection_rule(const std::string& asked, const Task& task, const RecipeMetric& own, std::int64_t context);

struct ScoredWeights {
  std::int64_t step = -1;
  std::int64_t checksum = -1;                // of this rank's weights
  std::vector<Outcome> outcomes = {};        // none: a signal came
  double validation_loss = 0;                // where the task omits targets
  std::vector<Confidence> confidences = {};  // raw, for each outcome; none without responses, or from a recipe's own scoring
  std::optional<double> objective = {};      // if it selects
};

// The targets of a validation set that its task does not score, or not all of them.
struct OmittedTargets {
  std::int64_t texts = 0;
  bool has_earlier_responses = false;
  std::int64_t all_tokens = 0;  // of the validation set

  [[nodiscard]] bool any() const { return texts > 0 || has_earlier_responses; }
};

// All non-const member functions are collectives.
class HeldOutScorer {
 public:
  HeldOutScorer(const TrainConfig& training, EvaluatorSetup setup, const FinetuneParts& parts);

  void follow_objective(const Objective& objective) { objective_ = &objective; }
  // A recipe may assign its objective after it has built the evaluator, so the answer can change until training begins.
  [[nodiscard]] bool selects_by_objective() const;

  // Scores the trained model as the weights of `step`.
  ScoredWeights score(std::int64_t step, bool generates = true);
  // Does the same and keeps the result as latest(), unless that is of these weights already.
  const ScoredWeights& score_once(std::int64_t step);
  // Returns latest(), after generating its responses again if a recipe's own scoring has left them without confidences.
  const ScoredWeights& latest_with_confidence();
  // Scores the references of a sample of the training examples, and of all if those are right. Returns none if a signal came.
  std::vector<Outcome> score_trained_examples();
  void score_base(Model& base);
  // Scores the base if the recipe's metric is relative to it. Returns false if a signal came.
  bool score_base_if_needed();
  // Logs the recipe's metric as the validation result.
  void validate_by_metric();
  // Tells whether the trained model has these weights on every rank.
  bool model_has(std::int64_t checksum);

  [[nodiscard]] const TrainConfig& training() const { return *training_; }
  [[nodiscard]] const FinetuneParts& parts() const { return parts_; }
  [[nodiscard]] const EvaluatorConfig& config() const { return setup_.config; }
  [[nodiscard]] const std::optional<Task>& task() const { return setup_.task; }
  [[nodiscard]] const RecipeMetric& metric() const { return setup_.metric; }
  [[nodiscard]] const ScorerId& id() const { return id_; }
  [[nodiscard]] const OmittedTargets& omitted() const { return omitted_; }
  [[nodiscard]] const ScoredWeights& latest() const { return latest_; }
  [[nodiscard]] const ScoredWeights& base() const { return base_; }
  [[nodiscard]] const std::string& precision() const { return precision_; }  // of the last scoring
  [[nodiscard]] bool trains_on_loss() const;
  // Counts the held-out texts and chats, whose responses are not independent evidence.
  [[nodiscard]] std::int64_t num_documents() const;
  // Returns the tokens of one pass without generation.
  [[nodiscard]] std::int64_t tokens() const;

 private:
  void use_weights(Model& model, const std::function<void()>& work);
  Scoring prepare_scoring(Model& model, const Task& task, const std::string& title, bool generates);
  TaskResponses run(Model& model, const Task& task, const std::string& title, bool generates = true);
  bool add_validation_loss(ScoredWeights& scores, Model& model, const Layout& layout);
  bool add_objective(ScoredWeights& scores);

  const TrainConfig* training_;
  EvaluatorSetup setup_;
  FinetuneParts parts_;
  const Objective* objective_ = nullptr;
  ScorerId id_;
  OmittedTargets omitted_;
  std::vector<bool> is_continued_;  // of each example
  std::optional<Task> validation_task_;
  ScoredWeights latest_;
  ScoredWeights base_;
  std::string precision_;
};

}  // namespace rhea
