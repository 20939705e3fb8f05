// Finds where a loss that is not finite begins.
#pragma once

#include "rhea/train/microbatch.h"

#include <span>
#include <string>

namespace rhea {

struct Layout;

// Repeats the forward passes of a step. Returns the first part of the model whose output is infinite or NaN, such as "layer 1";
// empty if there is none. A collective.
std::string first_non_finite_part(Model& model, std::span<const Microbatch> microbatches, const Layout& layout);

}  // namespace rhea
