// GPTQ for the experts of one layer. Gate and up take the statistics of all of the layer's tokens, which are far more than one
// expert gets. Each down projection takes those of its own tokens.
#pragma once

#include "rhea/models/decoder.h"
#include "rhea/pretrained/gguf/tensor_types.h"

namespace rhea {

struct ExpertInputs {
  at::Tensor tokens;  // [tokens, dim] in the quantized model
  at::Tensor exact;   // the same in the unquantized one
  at::Tensor chosen;  // [tokens, top_k]
};

// Replaces the three stacks by their blocks, and merges their adapters. Does nothing unless `types` has fewer than 8 bits for
// them.
void calibrate_experts(Decoder& model, const Experts& experts, const TensorTypes& types, const ExpertInputs& inputs);

}  // namespace rhea
