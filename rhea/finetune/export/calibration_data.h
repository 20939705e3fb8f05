// The tokens on which an export is calibrated.
#pragma once

#include "rhea/eval/tasks/task.h"
#include "rhea/pretrained/described_model.h"

namespace rhea {

// Returns the token cache of the model's run if it is still there, else the default one.
std::string cache_folder_of(const Description& trained);

// Returns the examples to calibrate on: those of `data_path`, or if that is empty the training examples of the model's run.
Task calibration_task(const DescribedModel& model, const Tokenizer& tokenizer, const std::string& data_path);

// Packs a fixed random sample of the task's examples, each with its reference, into one batch. A prefix that the examples share
// is computed once, so it does not count towards the batch's size. Throws Error if the task has no tokens.
ModelInputs calibration_batch(const Task& task, const Model& model);

// Returns about so many tokens from the ends of a few examples, where their responses are.
std::vector<std::int64_t> ends_of_examples(const Task& task, std::int64_t count);

}  // namespace rhea
