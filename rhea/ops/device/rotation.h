// RoPE on a GPU: each token's rotation matrices are gathered once, and applying them takes two elementwise kernels.
#pragma once

#include "rhea/ops/rotary_embedding.h"

namespace rhea::ops {

// Returns [batch, seq, 1, pairs, 2, 2] fp32 for positions [batch, seq], from the tables of rope_tables().
at::Tensor gather_rotations(const at::Tensor& cos, const at::Tensor& sin, const at::Tensor& positions, RopeLayout layout);

// Rotates x [batch, seq, heads, head_dim] by those matrices, with gradients.
at::Tensor apply_rotations(const at::Tensor& x, const at::Tensor& rotations, RopeLayout layout);

}  // namespace rhea::ops
