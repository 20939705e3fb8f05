// Linear discriminant analysis with a shrunken covariance, cross-validated.
//
// A language model's head has no bias. So the bias goes into a direction `one`, along which every state is nearly 1, and the
// folds are scored with that same approximation.
#pragma once

#include <ATen/core/Tensor.h>

namespace rhea {

inline constexpr std::int64_t kFolds = 10;
inline constexpr std::int64_t kNoFold = -1;

struct LabelledStates {
  at::Tensor states;  // [rows, dim]
  at::Tensor labels;  // [rows] int64
  at::Tensor folds;   // [rows] int64. A row of kNoFold is always fitted and never scored, and each label must have one
};

struct Discriminant {
  at::Tensor weight;         // [labels, dim]: logits = states @ weight.T
  at::Tensor one;            // [dim]
  at::Tensor probabilities;  // [scored rows, labels], each by the fit without its fold
  double loss = 0;           // the cross entropy of those, but at least 1 / rows
  double shrinkage = 0;
};

// Chooses the shrinkage and the temperature by the folds' loss, and fits all rows with them. All tensors are float64.
Discriminant fit_discriminant(const LabelledStates& rows);

}  // namespace rhea
