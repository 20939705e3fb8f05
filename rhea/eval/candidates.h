// Builders for recipes/eval.cpp: the models to compare, each with its task, and the folder for the results.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// A model whose weights are not loaded yet.
struct Candidate {
  std::string name;
  Pretrained source;
  std::unique_ptr<Tokenizer> tokenizer = nullptr;
  Task task = {};
};

// Opens eval.models and builds their tasks, so that bad input fails before any model runs. A single fine-tuned model gets the
// model that it started from as the baseline.
std::vector<Candidate> build_candidates(const EvalConfig& config);

// Loads eval.teacher; null without one. Throws UsageError if it does not suit the candidates or their task.
std::unique_ptr<Model> load_eval_teacher(const EvalConfig& config, std::span<const Candidate> candidates, at::ScalarType dtype,
                                         at::Device device);

// Builds the task for one model: from the templates of [task], else from the dataset as finetune reads it.
Task build_task(const EvalConfig& config, const Pretrained& source, const Tokenizer& tokenizer);

// Creates and returns eval.output, or a new folder outputs/eval-N. Throws UsageError if the results would replace an input.
std::filesystem::path make_results_folder(const EvalConfig& config);

}  // namespace rhea
