// An all-reduce in a quarter of the bytes, for slow networks.
#pragma once

#include "rhea/distributed/process_group.h"

namespace rhea {

// Sums fp32 tensors in place, and gives every rank the same bits. Terms and sums travel as int8, with a scale per 256 values, so
// each is rounded by at most 1/254 of the largest value in its block. The group needs all_to_all().
void all_reduce_in_int8(ProcessGroup& group, const std::vector<at::Tensor>& tensors);

}  // namespace rhea
