// Packs ggml's quantized blocks for the int16 GEMM without converting them to floats: a group's integers are multiplied by its
// scale in fixed point. The norm that a step must bound (int16_kernels.h) is bounded from the scales alone, which doubles the
// rounding error. That stays far below the blocks' own.
#pragma once

#include "rhea/ops/cpu/int16_kernels.h"

#include <cstdint>

namespace rhea::ops::cpu {

// As Int16Kernels::PackChunk, for a weight whose rows are a multiple of 32. A block of `range` holds whole blocks of
// the weight's rows.
struct BlockPackers {
  using Pack = void (*)(const WeightRows& weight, std::int64_t first, std::int64_t count, const InnerRange& range,
                        Int16Operand out);
  Pack rows;
  Pack columns;
};

// Returns null if the type is not quantized or the CPU has no supported SIMD instructions.
const BlockPackers* block_packers(GgmlType type);

}  // namespace rhea::ops::cpu
