// Kernels of the int16 GEMM for frozen weights (int16_gemm.h). The inner dimension is cut into blocks. In each block, every row
// of the left operand and every column of the right one is scaled to a 2-norm below 2^15.5, so by the Cauchy-Schwarz inequality
// no int32 accumulator overflows. The blocks are summed in fp32.
#pragma once

#include "rhea/ops/cpu/matmul/lookahead.h"
#include "rhea/ops/cpu/weight_kernels.h"

#include <cstdint>

namespace rhea::ops::cpu {

// A range of the inner dimension, as `blocks` blocks of `depth` values. Values past `size` count as zeros.
struct InnerRange {
  static constexpr std::int64_t kMaxDepth = 320;
  std::int64_t first, size;
  std::int64_t blocks, depth;  // `first` and `depth` are multiples of 32
};

// A tile of rows or a chunk of columns, `width` wide, quantized over an InnerRange.
struct Int16Operand {
  std::int16_t* steps;  // blocks * depth * width, in the kernel's order
  float* scales;        // [blocks, width]; not finite where a value is not
};

// An fp32 low-rank product that is added to one tile of the result.
struct TileTerm {
  const float* left;   // [rows of the target, rank]
  const float* right;  // [rank, width of the panel]
  std::int64_t rank;
};

// Where a tile of the result goes: at most tile_rows by kChunkColumns.
struct TileTarget {
  float* data;
  std::int64_t stride, rows, columns;
  bool accumulate;
  // Memory to prefetch meanwhile: as many bytes as the chunk has, divided by `ahead_parts`.
  const char* ahead = nullptr;
  std::int64_t ahead_parts = 1;
};

struct Int16Kernels {
  static constexpr std::int64_t kChunkColumns = 64;
  std::int64_t tile_rows, tile_columns;  // of the registers

  // Quantizes `count` <= tile_rows rows of x, padded with zeros.
  void (*pack_tile)(const float* x, std::int64_t stride, std::int64_t count, const InnerRange& range, Int16Operand out);
  // Quantizes `count` <= kChunkColumns columns of the right operand from `first` on, padded with zeros. They are rows of the
  // weight in forward, and its columns in backward.
  using PackChunk = void (*)(const WeightRows& weight, const WeightKernels& reader, std::int64_t first, std::int64_t count,
                             const InnerRange& range, Int16Operand out);
  PackChunk pack_weight_rows, pack_weight_columns;
  // Writes or adds tile x chunk + term to the target. Advances the prefetcher once per block and tile_columns.
  void (*multiply)(Int16Operand tile, Int16Operand chunk, const InnerRange& range, const TileTerm& term, const TileTarget& target,
                   Prefetcher& prefetcher);
};

// Returns the kernels for this CPU, or null if it has no supported SIMD instructions.
const Int16Kernels* int16_kernels(bool allows_vnni);

}  // namespace rhea::ops::cpu
