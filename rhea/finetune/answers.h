// Prints a fine-tuned model's responses to held-out prompts, beside those of its base.
#pragma once

#include "rhea/eval/scores/run_task.h"

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

class DataLoader;
struct Pretrained;
struct ResultConfig;

// To standard output: question, answer of the base, answer of the model.
void print_answers(const ResultConfig& config, Model& before, Model& now, const Pretrained& base, const Tokenizer& tokenizer,
                   DataLoader& validation);

// A model, and what it did with the examples of a task.
struct EvaluatedModel {
  Model& model;
  std::span<const Outcome> outcomes;  // may be empty
};

// Prints the responses that an evaluation has generated. A model runs only for those that are missing or too short.
void print_answers(const ResultConfig& config, const Task& task, const Tokenizer& tokenizer, EvaluatedModel before,
                   EvaluatedModel now);

}  // namespace rhea
