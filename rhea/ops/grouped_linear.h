// The grouped matmul of a mixture of experts: consecutive groups of rows, each multiplied by its own matrix.
#pragma once

#include "rhea/ops/gradient.h"
#include "rhea/ops/weight.h"

#include <cstdint>
#include <span>

namespace rhea::ops {

// x [rows, in]; counts: the rows of each group, which sum to x's; weights [groups, out, in], or quantized blocks
// [groups, out, bytes of a row]. Returns [rows, out]. Dtypes are as in linear(). An empty group gets a zero gradient.
at::Tensor grouped_linear(const Recomputable& x, const Weight& weights, std::span<const std::int64_t> counts);

}  // namespace rhea::ops
