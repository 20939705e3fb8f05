// The floating-point kernels of tiled_gemm.h. They share their packing, and differ in the microkernel (panel_kernels.h).
// Whatever type b has, it is converted while it is packed, and rounded to bf16 if a is bf16.
#pragma once

#include "rhea/ops/cpu/matmul/panel_kernels.h"
#include "rhea/ops/cpu/matmul/tiled_gemm.h"

namespace rhea::ops::cpu {

// T is what the microkernel multiplies: float, for an fp32 or bf16 a, or at::BFloat16, for a bf16 a.
template <class T>
class FloatTiles final : public TileKernel {
 public:
  using Microkernel = void (*)(const PanelTask<T>&);

  FloatTiles(Microkernel microkernel, const TileShape& shape, std::int64_t max_depth)
      : microkernel_(microkernel), shape_(shape), max_depth_(max_depth) {}

  [[nodiscard]] TileShape shape() const override { return shape_; }
  [[nodiscard]] std::int64_t part_depth(std::int64_t inner) const override;
  [[nodiscard]] std::int64_t row_bytes(const GemmPart& part) const override;
  [[nodiscard]] std::int64_t panel_bytes(const GemmPart& part) const override;
  void pack_rows(const GemmPart& part, std::int64_t row, std::int64_t rows, std::byte* out) const override;
  void pack_panel(const GemmPart& part, std::int64_t column, std::int64_t columns, std::byte* out) const override;
  void multiply(const GemmPart& part, const TileStep& step) const override;

 private:
  [[nodiscard]] std::int64_t panel_size(std::int64_t depth) const { return (depth + (depth % 2)) * shape_.columns; }

  Microkernel microkernel_;
  TileShape shape_;
  std::int64_t max_depth_;
};

// These return a kernel whether or not this CPU can run it: self_check/checked_kernels.h chooses. `dtype` is fp32 or bf16.
const TileKernel& onednn_tiles(at::ScalarType dtype);
#if defined(__x86_64__)
const TileKernel& avx512_tiles(at::ScalarType dtype);
const TileKernel& avx2_tiles();
#endif

}  // namespace rhea::ops::cpu
