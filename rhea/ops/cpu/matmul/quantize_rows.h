// Rounds rows of floats to integers, with a scale per row and block. Both operands of a matmul are rounded in this way, so a
// row's result does not depend on the other rows. AVX2, AVX-512 and NEON give the same bits.
//
// int16: a block is scaled to a 2-norm below 2^15.5, so by the Cauchy-Schwarz inequality no int32 accumulator overflows.
//
// int8: each 64 values get fixed random signs and are multiplied by a Hadamard matrix, which keeps the product and spreads
// outliers. x86 multiplies unsigned by signed bytes, so activations have an offset there, which a weight's starting sum cancels.
// Without VNNI, two neighboring products are added in int16. The scales leave room for that, on every CPU.
#pragma once

#include "rhea/ops/cpu/matmul/microkernel.h"

namespace rhea::ops::cpu {

inline constexpr std::int64_t kMaxBlockWords = 160;

// One block of some rows. Its words are whole cache lines.
struct RowsToQuantize {
  const float* values = nullptr;
  std::int64_t stride = 0;
  std::int64_t rows = 0;
  std::int64_t words = 0;
  Word* out = nullptr;  // the block's first word in the first row
  std::int64_t out_stride = 0;
  std::int64_t scale = 0;  // where it goes, from `out` on. It is not finite if a value is not
  std::int64_t start = 0;  // the same for the starting sum of an int8 weight
  bool is_weight = false;
};

// Needs a CPU that has gemm_kernels() for the format, which is int16 or int8.
void quantize_rows(MatmulFormat format, const RowsToQuantize& block);

}  // namespace rhea::ops::cpu
