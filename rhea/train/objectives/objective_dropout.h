// adapter.dropout for an Objective: peft/dropout.h.
#pragma once

#include "rhea/peft/dropout.h"
#include "rhea/train/objectives/objective.h"

#include <utility>

namespace rhea {

// The dropout ends with the last copy of the result, so pass it to compute_gradients() as a temporary.
inline Objective with_dropout(Objective objective, Model& model, double probability, std::uint64_t seed, std::int64_t step) {
  objective.evaluate = with_dropout(std::move(objective.evaluate), model, probability, seed, step);
  return objective;
}

}  // namespace rhea
