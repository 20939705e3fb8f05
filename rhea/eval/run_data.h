// The data that a run was trained and validated on, as `rhea eval` sees it.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/verdict/finding.h"
#include "rhea/pretrained/described_model.h"

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace rhea {

struct TableSpec;

// Returns `config` for each of its models with the validation set of a run in place of a dataset: the model's own, or else that
// of the first run. Throws UsageError if a run has none, or if their validation files differ.
std::vector<EvalConfig> on_validation_sets(const EvalConfig& config, const std::vector<Description>& descriptions);

// Returns the dataset that a run takes its validation examples from.
DatasetConfig validation_dataset(DatasetConfig dataset, const ValidationConfig& validation);

// Compares their contents.
bool has_same_files(const DatasetConfig& a, const DatasetConfig& b);

// Tells whether the dataset can be read again in less time than an evaluation takes.
bool is_small_and_local(const DatasetConfig& dataset);

// Reads the rows of a run's table for all later passes, unless they are read already, are too many, or have changed.
void keep_table_rows(DatasetConfig& trained);

// All examples of a run's dataset.
struct RunExamples {
  Task all;
  ValidationConfig validation;
  std::set<std::pair<std::int64_t, std::uint64_t>> held_out = {};  // the index and the document_hash of each

  [[nodiscard]] bool is_held_out(const Example& example) const {
    return held_out.contains({example.index, example.document_hash});
  }
  // Returns the others; of a large dataset, a sample of them.
  [[nodiscard]] Task trained(std::int64_t sample = 4096) const;
};

// Throws Error if the files are no longer what the run read. The tokenizer must outlive the result.
RunExamples read_training_data(const DescribedModel& model, const Tokenizer& tokenizer, const std::string& cache_folder);
// Returns null instead, and also for a model without a run, or a dataset that is not small and local.
std::shared_ptr<const RunExamples> find_training_data(const DescribedModel& model, const Tokenizer& tokenizer,
                                                      const std::string& cache_folder);

// What build_task() has read, for the later steps of an evaluation.
struct TaskOrigin {
  DatasetConfig dataset;
  Corpora corpora = {};                      // none if templates make the examples
  std::optional<DescribedModel> model = {};  // build_candidates() adds these two
  std::shared_ptr<const RunExamples> training = {};
  std::shared_ptr<const TableSpec> lines = {};  // the table, if the responses are its lines
  std::vector<bool> is_trained = {};            // whether the model was trained on each example; empty: on none
  bool is_training_data = false;                // each example was trained on by one of the models
  bool has_own_tokens = false;                  // of a start whose task is not that of its fine-tune
  std::vector<Finding> findings = {};           // about how the model gets its examples
};

// As in candidates.h, for eval.models that are open already.
std::vector<Candidate> build_candidates(const EvalConfig& config, std::vector<DescribedModel> models);

// Tells for each example whether `model` was trained on it. It goes by the tokens that the model's run has recorded, and by the
// text of its data, which may be null. Returns nothing if the model has no run that could tell.
std::optional<std::vector<bool>> find_trained_examples(const DescribedModel& model, const RunExamples* data, const Task& task,
                                                       const Tokenizer& tokenizer);

// As build_task(), but with all examples. `held_out` only makes it frame texts as a run does.
Task build_unsplit_task(EvalConfig config, const Pretrained& source, const Tokenizer& tokenizer);

// Table models may lay out the same cells differently.
std::string comparable_reference(const std::string& reference);

// Gives the task the kind, labels and column rules of another model's. Its decoding stays.
void grade_like(Task& task, const Task& scored);

// Adds them to the task's labels, if it has any. A file that lacks a label must not keep the model from choosing it.
void allow_trained_labels(Task& task, const Task& training);

// Tells for each example whether its document_hash is one of these.
std::vector<bool> find_documents(const Task& task, const std::set<std::uint64_t>& documents);

// Returns the task without the examples that are marked.
Task without_examples(Task task, const std::vector<bool>& is_left_out);

// Returns the task with only these of its examples, in this order.
Task with_examples(Task task, std::vector<std::int64_t> kept);

}  // namespace rhea
