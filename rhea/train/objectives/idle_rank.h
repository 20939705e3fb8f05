// A rank whose microbatch has no items runs the objective all the same, for the sake of its collectives.
#pragma once

#include "rhea/train/objectives/objective.h"

#include <functional>
#include <optional>

namespace rhea {

struct Layout;

// Returns the sums of `evaluate`, with zero for a mean over nothing. An objective without collectives may throw on such a
// microbatch: this then warns and returns nothing, unless the peers need this rank's passes.
std::optional<ObjectiveSums> evaluate_idly(const Objective& objective, const Layout& layout,
                                           const std::function<ObjectiveSums()>& evaluate);

// Runs the backward pass of such a loss. A parameter that scales a mean over nothing gets the gradient zero, not NaN.
void backward_idly(const at::Tensor& loss, const Model& model);

}  // namespace rhea
