#include "rhea/ops/cpu/matmul/packed_weight.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/dora/weight_merger.h"
#include "rhea/ops/gemm.h"

#include <ATen/EmptyTensor.h>
#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea::ops::cpu {
namespace {

std::byte* first_byte(const at::Tensor& x) {
  return static_cast<std::byte*>(x.mutable_data_ptr());
}

}  // namespace

struct PackedWeight::Activations {
  MatrixView rows;
  std::int64_t padded_rows = 0;
  std::byte* packed = nullptr;

  [[nodiscard]] GemmPart gemm_part(const Part& part) const {
    return {.operands = {.a = rows, .b = {}}, .first = part.first, .depth = part.depth};
  }

  [[nodiscard]] std::byte* packed_row(const Part& part, std::int64_t row) const {
    return packed + (padded_rows * part.row_offset) + (row * part.row_bytes);
  }
};

PackedWeight::PackedWeight(const TileKernel& kernel, const Weight& weight, const LowRank* adapter)
    : kernel_(&kernel), shape_(kernel.shape()), outputs_(weight.rows()), inputs_(weight.columns()) {
  const c10::NoGradGuard no_grad;
  const std::int64_t depth = kernel.part_depth(inputs_);
  for (std::int64_t first = 0; first < inputs_; first += depth) {
    const GemmPart part{.operands = {}, .first = first, .depth = std::min(depth, inputs_ - first)};
    parts_.push_back({.first = first,
                      .depth = part.depth,
                      .panel_offset = panel_bytes_,
                      .row_offset = row_bytes_,
                      .row_bytes = kernel.row_bytes(part)});
    panel_bytes_ += kernel.panel_bytes(part);
    row_bytes_ += kernel.row_bytes(part);
  }
  const std::int64_t panels = at::divup(outputs_, shape_.columns);
  panels_ = at::detail::empty_cpu({panels * panel_bytes_}, at::kByte);
  const WeightMerger merger(weight, adapter);
  run_tasks(panels, [&](std::int64_t panel, int /*worker*/) {
    const std::int64_t first = panel * shape_.columns;
    const at::Tensor rows = merger.rows(first, std::min(shape_.columns, outputs_ - first));
    pack_panel(panel, view_of(rows));
  });
}

void PackedWeight::pack_panel(std::int64_t panel, const MatrixView& rows) {
  for (const Part& part : parts_) {
    const GemmPart packed{.operands = {.a = {}, .b = rows.transposed()}, .first = part.first, .depth = part.depth};
    kernel_->pack_panel(packed, 0, rows.rows, first_byte(panels_) + (panel * panel_bytes_) + part.panel_offset);
  }
}

void PackedWeight::pack_tile(const Activations& x, std::int64_t row) const {
  for (const Part& part : parts_) {
    kernel_->pack_rows(x.gemm_part(part), row, std::min(shape_.row_multiple, x.rows.rows - row), x.packed_row(part, row));
  }
}

void PackedWeight::multiply_block(const Activations& x, const MatrixBlock& block, const MatrixView& y, bool prefetches) const {
  std::byte* panel = first_byte(panels_) + (block.column / shape_.columns * panel_bytes_);
  auto* result = y.at<float>(block.row, block.column);
  for (const Part& part : parts_) {
    TileStep step{.tile = block,
                  .packed_rows = x.packed_row(part, block.row),
                  .packed_panel = panel + part.panel_offset,
                  .initial = part.first == 0 ? nullptr : result,
                  .initial_stride = outputs_,
                  .result = result,
                  .result_stride = outputs_};
    if (prefetches) {
      const std::int64_t bytes = kernel_->panel_bytes(x.gemm_part(part));
      step.lookahead = {.first = reinterpret_cast<const char*>(step.packed_panel + bytes), .count = 1, .bytes = bytes};
    }
    kernel_->multiply(x.gemm_part(part), step);
  }
}

at::Tensor PackedWeight::multiply(const at::Tensor& x) const {
  constexpr std::int64_t kBlockRows = 144;  // stay in the L2 cache beside a panel
  constexpr std::int64_t kTilesPerTask = 2;
  TORCH_CHECK(x.scalar_type() == at::kFloat && x.size(-1) == inputs_, "a packed weight takes fp32 rows of ", inputs_);
  const WithoutAutograd guard;
  const std::int64_t count = x.numel() / inputs_;
  const WorkScope scope(Work::kMatmul, [&] { return WorkAmount{.flops = 2.0 * static_cast<double>(x.numel() * outputs_)}; });
  at::DimVector sizes(x.sizes());
  sizes.back() = outputs_;
  at::Tensor result = at::detail::empty_cpu(sizes, at::kFloat);
  if (count == 0) {
    return result;
  }
  const at::Tensor rows = x.contiguous().view({count, inputs_});
  const std::int64_t tiles = at::divup(count, shape_.row_multiple);
  const at::Tensor packed = at::detail::empty_cpu({tiles * shape_.row_multiple * row_bytes_}, at::kByte);
  const Activations activations{.rows = view_of(rows), .padded_rows = tiles * shape_.row_multiple, .packed = first_byte(packed)};
  run_ranges(tiles, kTilesPerTask, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t tile = begin; tile < end; ++tile) {
      pack_tile(activations, tile * shape_.row_multiple);
    }
  });

  const MatrixView y = view_of(result.view({count, outputs_}));
  const std::int64_t step = even_part(count, kBlockRows, shape_.row_multiple);
  const std::int64_t panels = at::divup(outputs_, shape_.columns);
  const std::int64_t grain = std::clamp<std::int64_t>(panels / num_workers(), 1, 8);  // a task begins with cache misses
  run_ranges(at::divup(count, step) * panels, grain, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t i = begin; i < end; ++i) {
      MatrixBlock block{.row = i / panels * step, .column = i % panels * shape_.columns};
      block.rows = std::min(step, count - block.row);
      block.columns = std::min(shape_.columns, outputs_ - block.column);
      multiply_block(activations, block, y, /*prefetches=*/i + 1 < end);
    }
  });
  return result;
}

}  // namespace rhea::ops::cpu
