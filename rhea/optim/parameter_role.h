// What a parameter does in its model, as far as optimizers treat parameters differently.
#pragma once

#include <cstdint>
#include <string_view>

namespace rhea {

enum class ParameterRole {
  kHiddenMatrix,  // a matrix in a numbered layer: "layers.3.attention.wq.weight", "h.0.mlp.c_fc.weight"
  kEmbedding,     // a matrix outside the layers with "embed" in its name, or GPT-2's wte and wpe
  kOther,         // the head, norms and biases
};

ParameterRole role_of(std::string_view name, std::int64_t dimensions);

}  // namespace rhea
