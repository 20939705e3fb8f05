// The second matmul of a LoRA adapter in inference. Its inner dimension is too short for dot products, so each SIMD lane holds
// one output.
#pragma once

#include <cstdint>

namespace rhea::ops::cpu {

// All matrices are contiguous.
struct LowRankUpdate {
  static constexpr std::int64_t kBlockColumns = 32;
  const float* u = nullptr;   // [rows, rank]
  const float* up = nullptr;  // [columns, rank]
  float* y = nullptr;         // [rows, columns]
  std::int64_t rows = 0, columns = 0, rank = 0;
  float scale = 1;
};

// Adds scale u up^T to the kBlockColumns columns of y from `first` on. Each row is bitwise independent of the others.
void add_low_rank_block(const LowRankUpdate& update, std::int64_t first);

}  // namespace rhea::ops::cpu
