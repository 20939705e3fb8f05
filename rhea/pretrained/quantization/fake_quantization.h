// Quantization-aware training: the model computes with the blocks that quantize_model() would give its current weights, and the
// unquantized weights and adapters get straight-through gradients.
#pragma once

#include "rhea/models/model.h"
#include "rhea/pretrained/gguf/tensor_types.h"

namespace rhea {

// Throws UsageError if a layer has its type already. Its weights lie on the grid, so rounding would undo every small update.
void require_finer_weights(const Model& model, const TensorTypes& types);

// The model's weights are not sharded, and its adapter has no dropout. Throws UsageError for DoRA, and if nothing is quantized.
void add_fake_quantization(Model& model, const TensorTypes& types);

// Throws UsageError if the model has an adapter that add_fake_quantization() does not take.
void check_adapter_for_qat(const Model& model);

}  // namespace rhea
