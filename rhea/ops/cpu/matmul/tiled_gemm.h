// The driver of all matmuls that pack their operands: it decides which thread packs and multiplies what.
//
// The inner dimension is cut into parts by its length alone, and one task adds the parts of a tile in order. So a result does
// not depend on the number of threads, or on whether a weight was packed before.
#pragma once

#include "rhea/ops/cpu/matmul/packing.h"
#include "rhea/ops/cpu/matmul/region.h"

#include <span>

namespace rhea::ops::cpu {

// a [m, k] b [k, n] + left [m, rank] right [rank, n]. `left` is contiguous and has a's type. The rank may be 0.
struct GemmOperands {
  MatrixView a, b;
  MatrixView left = {}, right = {};
  const Word* panels = nullptr;  // of b, from a PanelCache; null: b is packed on the way
};

// Adds the tasks of result = the sum of the products, or += with `accumulate`. No matrix is empty. The result has contiguous rows
// and is fp32, or without `accumulate` also bf16, rounded once. Runs the region early if packed operands would take more than
// about 0.75 MiB per thread, but always packs at least one part. A bf16 result may take the memory of an fp32 copy besides.
void add_tiled_gemm(MatmulRegion& region, const GemmKernel& kernel, std::span<const GemmOperands> products,
                    const MatrixView& result, bool accumulate);

}  // namespace rhea::ops::cpu
