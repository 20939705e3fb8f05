// The gated delta rule (Yang et al. 2024): linear attention whose state S [key_dim, value_dim] follows, for each token,
//   S <- exp(log_decay) S;  S <- S + beta k (v - S^T k)^T;  o = S^T q
// with k scaled to length 1 and q to length key_dim^-1/2.
#pragma once

#include "rhea/ops/gradient.h"
#include "rhea/ops/recurrent/delta_heads.h"
#include "rhea/ops/recurrent/segments.h"

namespace rhea::ops {

// qkv [batch, seq, heads.qkv_width()] holds all queries, then all keys, then all values. log_decay and beta are
// [batch, seq, value_heads]. Returns [batch, seq, value_heads, value_dim] in qkv's dtype, computed in fp32 a chunk at a time.
// Backward recomputes the states. A segment's state is [value_heads, key_dim, value_dim]. The result does not depend on the
// number of threads.
at::Tensor gated_delta_rule(const Recomputable& qkv, const at::Tensor& log_decay, const at::Tensor& beta, const DeltaHeads& heads,
                            const Segments& segments);

}  // namespace rhea::ops
