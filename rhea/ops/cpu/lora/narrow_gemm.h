// Matmuls in fp32 with a side of at most four values, as the adapters of experts have. Both operands are read in place, since
// packing or padding them would take longer than multiplying. Sums do not depend on the thread count.
#pragma once

#include "rhea/ops/cpu/matmul/region.h"
#include "rhea/ops/gemm.h"

namespace rhea::ops::cpu {

// Tells whether add_narrow_gemm() takes the matmul, for an fp32 result.
bool is_narrow(const Matmul& matmul);

// Adds the tasks of result = a b.
void add_narrow_gemm(MatmulRegion& region, const MatrixView& a, const MatrixView& b, const MatrixView& result);

}  // namespace rhea::ops::cpu
