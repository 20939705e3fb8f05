// Applies RoPE at the positions of a forward pass.
#pragma once

#include "rhea/models/decoder.h"

namespace rhea {

// `heads` are queries or keys, [batch, seq, heads, head_dim].
at::Tensor rotate_heads(const at::Tensor& heads, const RopeTables& tables, ops::RopeLayout layout, const Model::Context& context);

}  // namespace rhea
