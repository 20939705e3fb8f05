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
// of the first run. Throws UsageError if a run has none, or if the runs' data differ in content.
std::vector<EvalConfig> on_validation_sets(const EvalConfig& config, const std::vector<Description>& descriptions);

// Returns the dataset that a run takes its validation examples from.
DatasetConfig validation_dataset(DatasetConfig dataset, const ValidationConfig& validation);

// Tells whether the dataset can be read again in less time than an evaluation takes.
bool is_small_and_local(const DatasetConfig& dataset);

// Returns each example's record with all of its columns, as a JSON object, or empty where it is not in `dataset`. Returns none
// for a task without responses, and for a dataset that is not small and local.
std::vector<std::string> records_of_examples(const Task& task, DatasetConfig dataset, const Tokenizer& tokenizer);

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

}  // namespace rhea
