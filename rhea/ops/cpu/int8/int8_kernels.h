// Kernels of the int8 GEMM (int8_gemm.h). Both operands are stored in strips: 16 tokens, or 16 columns of the weight, over one
// block of the inner dimension. A strip holds 16 scales, 16 initial sums, and then four values per 32-bit word as [depth / 4,
// 16].
//
// x86 multiplies unsigned by signed bytes, so activations have an offset, which a weight's initial sums cancel. Without VNNI,
// widening a sum costs as much as computing it. So the scales leave room to add eight products in int16, for any values.
#pragma once

#include "rhea/ops/cpu/int16_kernels.h"
#include "rhea/ops/cpu/matmul/lookahead.h"

#include <cstddef>
#include <cstdint>

namespace rhea::ops::cpu {

// Up to 16 packed tokens as [blocks] strips, and a panel as [blocks, 4] strips.
struct Int8Operands {
  const std::byte* tile;
  const std::byte* panel;
  std::int64_t blocks;
  std::int64_t depth;  // of a block
};

struct Int8Kernels {
  static constexpr std::int64_t kStripWidth = 16;
  static constexpr std::int64_t kPanelWidth = 64;
  static constexpr std::int64_t kRotation = 64;  // the size of the Hadamard matrix, which divides a block's depth
  static constexpr std::int64_t kMaxDepth = 256;
  static constexpr std::int64_t kRowsPerPrefetch = 4;

  static constexpr std::int64_t strip_bytes(std::int64_t depth) { return kStripWidth * (8 + depth); }

  // Rotates and quantizes values [depth, 16], whose rows lie `stride` apart. A scale is not finite where a value is not.
  using PackStrip = void (*)(const float* values, std::int64_t stride, std::int64_t depth, std::byte* strip);
  PackStrip pack_activations;
  PackStrip pack_weights;

  // Writes or adds the product and the term to the target. Advances the prefetcher once per block and kRowsPerPrefetch rows.
  void (*multiply)(const Int8Operands& operands, const TileTerm& term, const TileTarget& target, Prefetcher& prefetcher);
};

// Returns the kernels for this CPU, or null without AVX2. All of them give the same bits.
const Int8Kernels* int8_kernels(bool allows_vnni);

}  // namespace rhea::ops::cpu
