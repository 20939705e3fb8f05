// Collectives with gradients. Each backward pass is the exact adjoint of its forward pass, so the gradients of all ranks add up
// to the gradient of the sum of their losses.
#pragma once

#include "rhea/distributed/process_group.h"

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea {

// Returns the tensor of `rows` rows of which each rank passes its own (core/row_range.h). Backward: reduce-scatter.
at::Tensor all_gather_rows(const at::Tensor& own, std::int64_t rows, ProcessGroup& group);

// Tells whether a gradient is the result of that backward pass.
bool is_reduce_scattered(const at::Tensor& gradient);

// The same along any dimension, whose full size is `extent`.
at::Tensor all_gather_along(const at::Tensor& own, std::int64_t dim, std::int64_t extent, ProcessGroup& group);

// Returns this rank's rows of the sum over all ranks. May overwrite `partial`. Backward: all-gather.
at::Tensor reduce_scatter_rows(const at::Tensor& partial, ProcessGroup& group);

// Marks x as the result of a sum over `ranks` ranks, all of which use it alike. The adjoint, an all-reduce of equal gradients,
// needs no message.
at::Tensor replicated(const at::Tensor& x, int ranks);

// Returns the sum of x over all ranks, which must use it alike.
at::Tensor all_reduce_replicated(const at::Tensor& x, ProcessGroup& group);

}  // namespace rhea
