#include "rhea/ops/cpu/matmul/tiled_gemm.h"

#include <ATen/Parallel.h>
#include <ATen/ops/empty.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace rhea::ops::cpu {
namespace {

std::int64_t packing_budget() {
  return (std::int64_t{num_workers()} + 1) * (std::int64_t{768} << 10);
}

Lookahead source_of_panel(const GemmPart& part, std::int64_t column, std::int64_t columns) {
  const MatrixView& b = part.operands.b;
  const MatrixBlock panel{part.first, part.depth, column, std::min(columns, b.columns - column)};
  const MatrixBlock stored = b.is_transposed ? panel.transposed() : panel;
  // A quantized block may be wider than a panel. The panel that begins it prefetches all of it.
  const std::int64_t block = ggml_block(b.type).elements;
  if (stored.column % block != 0) {
    return {};
  }
  return {b.at<char>(panel.row, panel.column), stored.rows, b.bytes(std::max(stored.columns, block)), b.stride};
}

// Some rows of the result times some parts of the inner dimension: as much as is packed at the same time.
class GemmPass : public std::enable_shared_from_this<GemmPass> {
 public:
  GemmPass(MatmulRegion& region, const TileKernel& kernel, const MatrixView& result, const MatrixBlock& rows, Tiling tiling,
           bool accumulate)
      : region_(&region), kernel_(&kernel), result_(result), rows_(rows), tiling_(std::move(tiling)), accumulate_(accumulate) {}

  // Takes as many parts as fit the budget, and returns the others. A bf16 result cannot hold partial sums, so it takes all.
  std::span<const GemmPart> take(std::span<const GemmPart> parts) {
    std::int64_t bytes = 0;
    for (; !parts.empty(); parts = parts.subspan(1)) {
      const PackedPart part{parts.front(), kernel_->row_bytes(parts.front()), kernel_->panel_bytes(parts.front())};
      const std::int64_t for_rows = region_->find(key_of(part.source)) ? 0 : rows_.rows * part.row_bytes;
      const std::int64_t more = for_rows + (tiling_.shared_panels() * part.panel_bytes);
      if (!parts_.empty() && !rounds() && bytes + more > packing_budget()) {
        break;
      }
      parts_.push_back(part);
      bytes += more;
      depth_ += part.source.depth;
      panel_bytes_ = std::max(panel_bytes_, part.panel_bytes);
    }
    const bool shares_rows = region_->find(key_of(parts_.front().source)).has_value();
    if (!shares_rows && region_->allocated() > std::max(packing_budget() / 2, packing_budget() - bytes)) {
      region_->run();
    }
    return parts;
  }

  void enqueue() {
    const int phase = first_phase();
    for (PackedPart& part : parts_) {
      enqueue_rows(part, phase - 1);
    }
    enqueue_shared_panels(phase - 1);
    const std::int64_t sums = rounds() && parts_.size() > 1 ? rows_.rows * tiling_.panel_columns() : 0;
    if (tiling_.runs() > 0 || sums > 0) {
      region_->reserve_scratch(panel_bytes_ + (sums * std::int64_t{sizeof(float)}));
    }
    const auto self = shared_from_this();
    region_->add(phase, tiling_.runs(), (rows_.rows + kPackingWork) * depth_ * tiling_.columns_in_runs(),
                 [self](std::int64_t task, int worker) { self->multiply_run(task, worker); });
    region_->add(phase, tiling_.tiles(), rows_.rows * depth_ * shared_columns(),
                 [self](std::int64_t task, int worker) { self->multiply_shared_tile(task, worker); });
    region_->set_written(result_, phase);
  }

 private:
  struct PackedPart {
    GemmPart source;
    std::int64_t row_bytes = 0;
    std::int64_t panel_bytes = 0;
    std::byte* rows = nullptr;
    std::byte* shared_panels = nullptr;
  };

  [[nodiscard]] bool rounds() const { return result_.type == GgmlType::kBF16; }
  [[nodiscard]] std::int64_t shared_columns() const { return result_.columns - tiling_.columns_in_runs(); }

  [[nodiscard]] PackedKey key_of(const GemmPart& part) const {
    return {kernel_, part.operands.a, {rows_.row, rows_.rows, part.first, part.depth}};
  }

  // Returns the first phase that can multiply, if the one before packs.
  [[nodiscard]] int first_phase() const {
    int phase = accumulate_ ? region_->ready(result_) : 0;
    for (const PackedPart& part : parts_) {
      const auto& [a, b, left, right] = part.source.operands;
      const int packing = std::max({region_->ready(a), region_->ready(b), region_->ready(right)});
      phase = std::max(
          {phase, packing + 1, region_->ready(left), region_->find(key_of(part.source)).value_or(PackedOperand()).ready});
    }
    return phase;
  }

  void enqueue_rows(PackedPart& part, int phase) {
    constexpr std::int64_t kValuesPerTask = 1 << 14;
    if (part.row_bytes == 0) {
      return;
    }
    if (const auto packed = region_->find(key_of(part.source))) {
      part.rows = packed->data;
      return;
    }
    // A transposed matrix is read in whole cache lines.
    const std::int64_t multiple = part.source.operands.a.is_transposed ? 32 : kernel_->shape().row_multiple;
    const std::int64_t step = at::divup(kValuesPerTask, part.source.depth * multiple) * multiple;
    part.rows = region_->allocate(at::divup(rows_.rows, multiple) * multiple * part.row_bytes);
    region_->remember(key_of(part.source), {part.rows, phase + 1});
    region_->add(phase, at::divup(rows_.rows, step), rows_.rows * part.source.depth * kPackingWork,
                 [self = shared_from_this(), &part, step](std::int64_t task, int /*worker*/) {
                   const std::int64_t row = task * step;
                   self->kernel_->pack_rows(part.source, self->rows_.row + row, std::min(step, self->rows_.rows - row),
                                            part.rows + (row * part.row_bytes));
                 });
  }

  void enqueue_shared_panels(int phase) {
    for (PackedPart& part : parts_) {
      part.shared_panels = region_->allocate(tiling_.shared_panels() * part.panel_bytes);
      region_->add(phase, tiling_.shared_panels(), shared_columns() * part.source.depth * kPackingWork,
                   [self = shared_from_this(), &part](std::int64_t task, int /*worker*/) {
                     const MatrixBlock panel = self->tiling_.shared_panel(task);
                     self->kernel_->pack_panel(part.source, panel.column, panel.columns,
                                               part.shared_panels + (task * part.panel_bytes));
                   });
    }
  }

  void multiply_shared_tile(std::int64_t index, int worker) const {
    for (const PackedPart& part : parts_) {
      TileStep step = step_of(part, tiling_.tile(index), worker);
      step.packed_panel = part.shared_panels + (tiling_.panel_of_tile(index) * part.panel_bytes);
      kernel_->multiply(part.source, step);
    }
  }

  void multiply_run(std::int64_t index, int worker) const {
    const MatrixBlock run = tiling_.run(index);
    const std::int64_t end = run.column + run.columns;
    const std::int64_t width = tiling_.panel_columns();
    // Threads of equal speed take the runs in turn.
    const std::int64_t after_run = index + workers_ < tiling_.runs() ? tiling_.run(index + workers_).column : result_.columns;
    for (std::int64_t column = run.column; column < end; column += width) {
      const std::int64_t next = column + width < end ? column + width : after_run;
      multiply_own_panel({run.row, run.rows, column, std::min(width, end - column)}, next, worker);
    }
  }

  void multiply_own_panel(const MatrixBlock& panel, std::int64_t next_column, int worker) const {
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      kernel_->pack_panel(parts_[i].source, panel.column, panel.columns, region_->scratch(worker));
      TileStep step = step_of(parts_[i], panel, worker);
      step.packed_panel = region_->scratch(worker);
      if (i + 1 < parts_.size()) {
        step.lookahead = source_of_panel(parts_[i + 1].source, panel.column, panel.columns);
      } else if (next_column < result_.columns) {
        step.lookahead = source_of_panel(parts_.front().source, next_column, panel.columns);
      }
      kernel_->multiply(parts_[i].source, step);
    }
  }

  // Partial sums are kept in the result, or in the worker's scratch memory if the result is bf16.
  [[nodiscard]] TileStep step_of(const PackedPart& part, const MatrixBlock& tile, int worker) const {
    float* sums =
        rounds() ? reinterpret_cast<float*>(region_->scratch(worker) + panel_bytes_) : result_.at<float>(tile.row, tile.column);
    const std::int64_t stride = rounds() ? tiling_.panel_columns() : result_.stride_in<float>();
    TileStep step{.tile = tile,
                  .packed_rows = part.rows + ((tile.row - rows_.row) * part.row_bytes),
                  .initial = accumulate_ || &part != &parts_.front() ? sums : nullptr,
                  .initial_stride = stride,
                  .result = sums,
                  .result_stride = stride};
    if (rounds() && &part == &parts_.back()) {
      step.result = result_.at<at::BFloat16>(tile.row, tile.column);
      step.result_stride = result_.stride_in<at::BFloat16>();
      step.rounds_to_bfloat16 = true;
    }
    return step;
  }

  MatmulRegion* region_;
  const TileKernel* kernel_;
  MatrixView result_;
  MatrixBlock rows_;
  Tiling tiling_;
  bool accumulate_;
  std::int64_t workers_ = num_workers();
  std::vector<PackedPart> parts_;
  std::int64_t depth_ = 0;        // of all parts
  std::int64_t panel_bytes_ = 0;  // of the largest part
};

std::vector<GemmPart> split_inner_dimension(const TileKernel& kernel, std::span<const GemmOperands> products) {
  std::vector<GemmPart> parts;
  for (const GemmOperands& operands : products) {
    const std::int64_t inner = operands.a.columns;
    const std::int64_t depth = kernel.part_depth(inner);
    for (std::int64_t first = 0; first < inner; first += depth) {
      parts.push_back({operands, first, std::min(depth, inner - first)});
    }
  }
  return parts;
}

// The rows of a pass meet every panel, so they should stay in the last-level cache.
std::int64_t rows_per_pass(const TileKernel& kernel, std::span<const GemmPart> parts, const MatrixView& result) {
  constexpr std::int64_t kMinRows = 384;
  constexpr std::int64_t kMaxRows = 2112;
  constexpr std::int64_t kCachedBytes = 8 << 20;
  std::int64_t row_bytes = 1;
  for (const GemmPart& part : result.type == GgmlType::kBF16 ? parts : parts.first(1)) {
    row_bytes += kernel.row_bytes(part);
  }
  return even_part(result.rows, std::clamp(kCachedBytes / row_bytes, kMinRows, kMaxRows), kernel.shape().row_multiple);
}

// With few rows, packing is most of the work and sharing a panel gains nothing. Panels are half as wide if there
// would be too few for the threads to pack.
Tiling tiling_of_pass(const TileKernel& kernel, const MatrixBlock& rows, std::int64_t workers) {
  constexpr std::int64_t kFewRows = 64;
  TileShape shape = kernel.shape();
  const bool has_few_rows = rows.rows <= kFewRows;
  if (has_few_rows) {
    shape.min_rows = kFewRows;
  }
  const std::int64_t enough_panels = has_few_rows ? 2 * (workers - 1) : workers / 2;
  if (shape.may_narrow && at::divup(rows.columns, shape.columns) < enough_panels) {
    shape.columns /= 2;
  }
  return {rows.row, rows.rows, rows.columns, shape, workers};
}

// A bf16 result needs all parts packed at once. Tells whether an fp32 copy of it would take less memory.
bool pays_to_round_afterwards(const TileKernel& kernel, std::span<const GemmPart> parts, const MatrixView& result,
                              std::int64_t workers) {
  if (result.type != GgmlType::kBF16 || parts.size() == 1 || result.stride != result.bytes(result.columns)) {
    return false;
  }
  const std::int64_t rows = std::min(result.rows, rows_per_pass(kernel, parts, result));
  const std::int64_t panels = tiling_of_pass(kernel, {0, rows, 0, result.columns}, workers).shared_panels();
  std::int64_t packed = 0;
  for (const GemmPart& part : parts) {
    packed += (rows * kernel.row_bytes(part)) + (panels * kernel.panel_bytes(part));
  }
  return packed > packing_budget() + (2 * result.rows * result.stride);
}

}  // namespace

std::int64_t even_part(std::int64_t size, std::int64_t limit, std::int64_t multiple) {
  return at::divup(at::divup(size, multiple), at::divup(size, limit)) * multiple;
}

void add_tiled_gemm(MatmulRegion& region, const TileKernel& kernel, std::span<const GemmOperands> products,
                    const MatrixView& result, bool accumulate) {
  TORCH_INTERNAL_ASSERT(!result.is_transposed && (result.type == GgmlType::kF32 || !accumulate));
  std::int64_t inner = 0;
  for (const GemmOperands& operands : products) {
    inner += operands.a.columns;
  }
  const std::int64_t workers = workers_for((result.rows + kPackingWork) * inner * result.columns);
  const std::vector<GemmPart> parts = split_inner_dimension(kernel, products);
  if (pays_to_round_afterwards(kernel, parts, result, workers)) {
    const MatrixView sums = region.view(at::empty({result.rows, result.columns}, at::kFloat));
    add_tiled_gemm(region, kernel, products, sums, /*accumulate=*/false);
    add_scaled_copy(region, sums, 1, result);
    return;
  }
  const std::int64_t step = rows_per_pass(kernel, parts, result);
  for (std::int64_t row = 0; row < result.rows; row += step) {
    const MatrixBlock rows{row, std::min(step, result.rows - row), 0, result.columns};
    for (std::span<const GemmPart> left = parts; !left.empty();) {
      const bool adds = accumulate || left.size() < parts.size();
      const auto pass = std::make_shared<GemmPass>(region, kernel, result, rows, tiling_of_pass(kernel, rows, workers), adds);
      left = pass->take(left);
      pass->enqueue();
    }
  }
}

}  // namespace rhea::ops::cpu
