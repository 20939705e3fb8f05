// Executes a comparison, for the end of a run, `rhea eval` and the check of an export alike. They differ only in their ModelHost.
#pragma once

#include "rhea/data/loader/trained_examples.h"
#include "rhea/eval/comparison/comparison.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"

namespace rhea {

struct Reward;

struct ComparedModel {
  std::string name;
  DescribedModel model;
  const Tokenizer* tokenizer = nullptr;
  Task task = {};              // has its origin
  Comparison comparison = {};  // of a fine-tune
};

// Has the weights, which a run holds in memory and other commands load one at a time.
class ModelHost {
 public:
  using Work = std::function<void(Model&, const RunTaskOptions&)>;

  virtual ~ModelHost() = default;

  // Runs each model's task. A collective; returns none if a signal came, or if only rank 0 has them. The rest runs on rank 0.
  virtual std::vector<ModelResults> score(std::span<const ComparedModel> models, ResultDetails& details) = 0;
  // Calls `work` with the model in the precision in which it is scored.
  virtual void use_weights(const ComparedModel& model, const Work& work) = 0;
  // Returns a sample of the model's training examples; nothing if it is no fine-tune, or has too many to read again. Throws Error
  // if they are gone.
  virtual std::optional<Task> training_sample(const ComparedModel& model) = 0;
  // Returns what its run has recorded of them.
  virtual TrainedExamples trained_record(const ComparedModel& model) = 0;
  [[nodiscard]] virtual const Reward* reward() const = 0;
};

struct ExecutionOptions {
  bool runs_checks = true;   // the controls and the overlap with the training data
  bool checks_start = true;  // what a fine-tune has lost of its start's abilities
};

// Scores the models and checks the one that the verdict is about. `details` says whether they are rivals, or a start and its
// fine-tune. A check that cannot be made leaves a finding. Returns no models where the host gives none, or if a signal came.
Results execute_comparison(std::span<const ComparedModel> models, ModelHost& host, ResultDetails details,
                           const ExecutionOptions& options);

}  // namespace rhea
