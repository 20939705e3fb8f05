// The data of a generated trainer, in one form for both kinds of model.
#pragma once

#include "tests/e2e/trainers/habits.h"

#include <rhea/train/microbatch.h>

#include <functional>
#include <string>

namespace trainers {

inline constexpr std::int64_t kFeatures = 4;  // of a Module's input and output

struct Examples {
  at::Tensor ids;    // [n] int64: the same wherever an example is in a batch
  at::Tensor items;  // [n] fp32: what each counts in the step's mean; 0 for padding, and for what the recipe filters out
  at::Tensor x;      // of a Module: [n, kFeatures]
  std::function<at::Tensor(const std::string& name)> noise;  // of x's shape
  rhea::ModelInputs inputs;                                  // of a language model
  at::Tensor labels;
};

// Leaves `noise` empty.
Examples examples_of(const Habits& habits, const rhea::Microbatch& batch);

// Returns a few fixed examples, for passes outside training.
Examples probe_examples(const Habits& habits);

// Returns the values that a recipe loads into a parameter.
at::Tensor pretrained_weight(const std::string& name, at::IntArrayRef shape);

}  // namespace trainers
