// Activation checkpointing of one layer of a model.
#pragma once

#include "rhea/models/model.h"

namespace rhea {

// Runs ops::checkpoint(). The recomputation finds the parameters frozen as they are now, since an objective may freeze some for
// one pass only.
at::Tensor checkpoint_layer(const Model& model, const Model::Body& layer, const at::Tensor& x);

}  // namespace rhea
