// A weight that is merged with its adapter and packed for an integer kernel once, instead of at each matmul. No gradients.
#pragma once

#include "rhea/ops/cpu/matmul/tiled_gemm.h"
#include "rhea/ops/low_rank.h"

#include <vector>

namespace rhea::ops::cpu {

class PackedWeight {
 public:
  // Takes int16_tiles() or int8_tiles(), and needs Weight::has_kernels(). The adapter may be null.
  PackedWeight(const TileKernel& kernel, const Weight& weight, const LowRank* adapter);

  // x [..., in] -> [..., out], both fp32. Each row is bitwise independent of the other rows and of the number of threads.
  [[nodiscard]] at::Tensor multiply(const at::Tensor& x) const;

 private:
  // A range of the inner dimension, and where it begins in a packed panel and in a packed row.
  struct Part {
    std::int64_t first = 0;
    std::int64_t depth = 0;
    std::int64_t panel_offset = 0;
    std::int64_t row_offset = 0;
    std::int64_t row_bytes = 0;
  };
  struct Activations;

  void pack_panel(std::int64_t panel, const MatrixView& rows);
  void pack_tile(const Activations& x, std::int64_t row) const;
  void multiply_block(const Activations& x, const MatrixBlock& block, const MatrixView& y, bool prefetches) const;

  const TileKernel* kernel_;
  TileShape shape_;
  std::int64_t outputs_;
  std::int64_t inputs_;
  std::vector<Part> parts_;
  std::int64_t panel_bytes_ = 0;
  std::int64_t row_bytes_ = 0;
  at::Tensor panels_;
};

}  // namespace rhea::ops::cpu
