// What is left to do for the gradients once a step's last backward pass is over.
#pragma once

#include "rhea/parallel/layout.h"

namespace rhea {

// Sums the gradients that the Exchange has not, and drops those of parameters that no rank has used. A collective.
void complete_gradients(Model& model, const Layout& layout);

// Throws UsageError if FSDP holds a gradient that it has not reduced.
void require_reduced_gradients(const Model& model);

}  // namespace rhea
