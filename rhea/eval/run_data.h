// The data that a run was trained and validated on, as `rhea eval` sees it.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/pretrained/description.h"

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

// Returns `config` for each of its models with the validation set of a run in place of a dataset: the model's own, or else that
// of the first run. Throws UsageError if a run has none, or if their validation files differ.
std::vector<EvalConfig> on_validation_sets(const EvalConfig& config, const std::vector<Description>& descriptions);

// Returns the dataset that a run takes its validation examples from.
DatasetConfig validation_dataset(DatasetConfig dataset, const ValidationConfig& validation);

// Compares their contents.
bool has_same_files(const DatasetConfig& a, const DatasetConfig& b);

// Tells whether the dataset can be read again in less time than an evaluation takes.
bool is_small_and_local(const DatasetConfig& dataset);

// Builds the task of the examples that `config` names.
using BuildTask = std::function<Task(const EvalConfig& config)>;

// Returns the examples that a fine-tuning run, or a checkpoint of one, did not hold out; of a large dataset, a sample of them.
Task training_task(const Description& data, const BuildTask& build_task, const std::string& cache_folder,
                   std::int64_t sample = 4096);

// Tells for each example whether `model` was trained on it. It goes by the tokens that the model's run has recorded, and by the
// text of the run's dataset while that is there. Returns nothing if the model has no run that could tell.
std::optional<std::vector<bool>> find_trained_examples(const std::filesystem::path& model, const Task& task,
                                                       const Tokenizer& tokenizer, const BuildTask& build_task,
                                                       const std::string& cache_folder);

// Returns the task without the examples that are marked.
Task without_examples(Task task, const std::vector<bool>& is_left_out);

// Returns the task with only these of its examples, in this order.
Task with_examples(Task task, std::vector<std::int64_t> kept);

}  // namespace rhea
