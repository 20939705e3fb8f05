#include "rhea/ops/cpu/matmul/tiled_gemm.h"

#include "rhea/ops/cpu/matmul/tiling.h"

#include <ATen/Parallel.h>
#include <ATen/ops/empty.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kWordBytes = sizeof(Word);

std::int64_t packing_budget() {
  return (std::int64_t{num_workers()} + 1) * (std::int64_t{768} << 10);
}

// One range of the inner dimension of one product.
struct GemmPart {
  GemmOperands operands;
  InnerPart inner;
  std::int64_t row_bytes = 0;     // of a packed row; 0 if a is read in place
  std::int64_t panel_stride = 0;  // of operands.panels, in words
  std::byte* rows = nullptr;
  Word* shared_panels = nullptr;

  [[nodiscard]] bool has_term() const { return inner.first == 0 && operands.left.columns > 0; }
  [[nodiscard]] std::int64_t bytes_to_pack() const { return operands.panels != nullptr ? 0 : kWordBytes * inner.panel_words(); }

  // Returns the panel that begins at `column`. Unless it was packed before, this packs it into `buffer`.
  const Word* panel(std::int64_t column, std::int64_t columns, Word* buffer) const {
    if (operands.panels != nullptr) {
      return operands.panels + (column / kPanelColumns * panel_stride) + inner.panel_offset;
    }
    pack_panel(inner, operands.b, column, columns, /*rounds=*/operands.a.type == GgmlType::kBF16, buffer);
    return buffer;
  }

  // Returns the memory that panel() reads.
  [[nodiscard]] Lookahead source_of_panel(std::int64_t column, std::int64_t columns) const {
    if (operands.panels != nullptr) {
      return {reinterpret_cast<const char*>(panel(column, columns, nullptr)), 1, kWordBytes * inner.panel_words()};
    }
    const MatrixView& b = operands.b;
    const MatrixBlock block{inner.first, inner.depth, column, std::min(columns, b.columns - column)};
    const MatrixBlock stored = b.is_transposed ? block.transposed() : block;
    // A quantized block may be wider than a panel. The panel that begins it prefetches all of it.
    const std::int64_t elements = ggml_block(b.type).elements;
    if (stored.column % elements != 0) {
      return {};
    }
    return {b.at<char>(block.row, block.column), stored.rows, b.bytes(std::max(stored.columns, elements)), b.stride};
  }
};

// Some rows of the result times some parts of the inner dimension: as much as is packed at the same time.
class GemmPass : public std::enable_shared_from_this<GemmPass> {
 public:
  GemmPass(MatmulRegion& region, const GemmKernel& kernel, const MatrixView& result, const MatrixBlock& rows, Tiling tiling,
           bool accumulate)
      : region_(&region), kernel_(&kernel), result_(result), rows_(rows), tiling_(std::move(tiling)), accumulate_(accumulate) {}

  // Takes as many parts as fit the budget, and returns the others. A bf16 result cannot hold partial sums, so it takes all.
  std::span<const GemmPart> take(std::span<const GemmPart> parts) {
    std::int64_t bytes = 0;
    for (; !parts.empty(); parts = parts.subspan(1)) {
      const GemmPart& part = parts.front();
      const std::int64_t for_rows = region_->find(key_of(part)) ? 0 : rows_.rows * part.row_bytes;
      const std::int64_t more = for_rows + (tiling_.shared_panels() * part.bytes_to_pack());
      if (!parts_.empty() && !rounds() && bytes + more > packing_budget()) {
        break;
      }
      parts_.push_back(part);
      bytes += more;
      depth_ += part.inner.depth;
      panel_bytes_ = std::max(panel_bytes_, part.bytes_to_pack());
      term_bytes_ = std::max(term_bytes_, part.has_term() ? term_bytes(part.operands.left, rows_.rows) : 0);
    }
    const bool shares_rows = region_->find(key_of(parts_.front())).has_value();
    if (!shares_rows && region_->allocated() > std::max(packing_budget() / 2, packing_budget() - bytes)) {
      region_->run();
    }
    return parts;
  }

  void enqueue() {
    const int phase = first_phase();
    for (GemmPart& part : parts_) {
      enqueue_rows(part, phase - 1);
      enqueue_shared_panels(part, phase - 1);
    }
    const std::int64_t sums = rounds() && parts_.size() > 1 ? rows_.rows * tiling_.panel_columns() : 0;
    region_->reserve_scratch(sums_offset() + (sums * kWordBytes));
    const auto self = shared_from_this();
    region_->add(phase, tiling_.runs(), (rows_.rows + kPackingWork) * depth_ * tiling_.columns_in_runs(),
                 [self](std::int64_t task, int worker) { self->multiply_run(task, worker); });
    region_->add(phase, tiling_.tiles(), rows_.rows * depth_ * shared_columns(),
                 [self](std::int64_t task, int worker) { self->multiply_shared_tile(task, worker); });
    region_->set_written(result_, phase);
  }

 private:
  [[nodiscard]] bool rounds() const { return result_.type == GgmlType::kBF16; }
  [[nodiscard]] std::int64_t shared_columns() const { return result_.columns - tiling_.columns_in_runs(); }

  // A worker's scratch memory holds its own panel, the low-rank term, and the partial sums of a bf16 result.
  [[nodiscard]] std::int64_t term_offset() const { return tiling_.runs() > 0 ? panel_bytes_ : 0; }
  [[nodiscard]] std::int64_t sums_offset() const { return term_offset() + term_bytes_; }

  [[nodiscard]] PackedKey key_of(const GemmPart& part) const {
    return {kernel_, part.operands.a, {rows_.row, rows_.rows, part.inner.first, part.inner.depth}};
  }

  // Returns the first phase that can multiply, if the one before packs.
  [[nodiscard]] int first_phase() const {
    int phase = accumulate_ ? region_->ready(result_) : 0;
    for (const GemmPart& part : parts_) {
      const GemmOperands& x = part.operands;
      const int packing = std::max(region_->ready(x.a), region_->ready(x.b));
      const int packed_earlier = region_->find(key_of(part)).value_or(PackedOperand()).ready;
      phase = std::max({phase, packing + 1, region_->ready(x.left), region_->ready(x.right), packed_earlier});
    }
    return phase;
  }

  void enqueue_rows(GemmPart& part, int phase) {
    constexpr std::int64_t kValuesPerTask = 1 << 14;
    if (part.row_bytes == 0) {
      return;
    }
    if (const auto packed = region_->find(key_of(part))) {
      part.rows = packed->data;
      return;
    }
    const std::int64_t multiple = part.operands.a.is_transposed ? 32 : 8;  // as pack_rows() reads them
    const std::int64_t step = at::divup(kValuesPerTask, part.inner.depth * multiple) * multiple;
    part.rows = region_->allocate(rows_.rows * part.row_bytes);
    region_->remember(key_of(part), {part.rows, phase + 1});
    const auto pack = [self = shared_from_this(), &part, step](std::int64_t task, int /*worker*/) {
      const std::int64_t row = task * step;
      const MatrixBlock rows{self->rows_.row + row, std::min(step, self->rows_.rows - row)};
      pack_rows(part.inner, part.operands.a, rows, part.rows + (row * part.row_bytes), part.row_bytes);
    };
    if (rows_.rows <= step && region_->ready(part.operands.a) == 0) {
      pack(0, 0);  // spares the threads a barrier
    } else {
      region_->add(phase, at::divup(rows_.rows, step), rows_.rows * part.inner.depth * kPackingWork, pack);
    }
  }

  void enqueue_shared_panels(GemmPart& part, int phase) {
    if (part.operands.panels != nullptr) {
      return;
    }
    part.shared_panels = reinterpret_cast<Word*>(region_->allocate(tiling_.shared_panels() * part.bytes_to_pack()));
    region_->add(phase, tiling_.shared_panels(), shared_columns() * part.inner.depth * kPackingWork,
                 [self = shared_from_this(), &part](std::int64_t task, int /*worker*/) {
                   const MatrixBlock panel = self->tiling_.shared_panel(task);
                   part.panel(panel.column, panel.columns, part.shared_panels + (task * part.inner.panel_words()));
                 });
  }

  void multiply_shared_tile(std::int64_t index, int worker) const {
    const MatrixBlock tile = tiling_.tile(index);
    for (const GemmPart& part : parts_) {
      const Word* panel = part.operands.panels != nullptr
                              ? part.panel(tile.column, tile.columns, nullptr)
                              : part.shared_panels + (tiling_.panel_of_tile(index) * part.inner.panel_words());
      multiply(part, tile, panel, {}, worker);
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

  void multiply_own_panel(const MatrixBlock& tile, std::int64_t next_column, int worker) const {
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      const Word* panel = parts_[i].panel(tile.column, tile.columns, reinterpret_cast<Word*>(region_->scratch(worker)));
      Lookahead lookahead;
      if (i + 1 < parts_.size()) {
        lookahead = parts_[i + 1].source_of_panel(tile.column, tile.columns);
      } else if (next_column < result_.columns) {
        lookahead = parts_.front().source_of_panel(next_column, tile.columns);
      }
      multiply(parts_[i], tile, panel, lookahead, worker);
    }
  }

  // Partial sums are kept in the result, or in the worker's scratch memory if the result is bf16.
  void multiply(const GemmPart& part, const MatrixBlock& tile, const Word* panel, const Lookahead& lookahead, int worker) const {
    const MatrixView& a = part.operands.a;
    float* sums =
        rounds() ? reinterpret_cast<float*>(region_->scratch(worker) + sums_offset()) : result_.at<float>(tile.row, tile.column);
    const std::int64_t stride = rounds() ? tiling_.panel_columns() : result_.stride_in<float>();
    PanelTask task{.kernel = kernel_,
                   .rows = tile.rows,
                   .columns = tile.columns,
                   .product = {.rows = a.at<std::byte>(tile.row, part.inner.first),
                               .row_bytes = a.stride,
                               .panel = panel,
                               .width = part.inner.panel_width(tile.columns),
                               .words = part.inner.words,
                               .block_words = part.inner.block_words},
                   .initial = accumulate_ || &part != &parts_.front() ? sums : nullptr,
                   .initial_stride = stride,
                   .result = sums,
                   .result_stride = stride,
                   .lookahead = lookahead};
    if (part.row_bytes > 0) {
      task.product.rows = part.rows + ((tile.row - rows_.row) * part.row_bytes);
      task.product.row_bytes = part.row_bytes;
    }
    if (rounds() && &part == &parts_.back()) {
      task.result = result_.at<at::BFloat16>(tile.row, tile.column);
      task.result_stride = result_.stride_in<at::BFloat16>();
      task.rounds_to_bfloat16 = true;
    }
    if (part.has_term()) {
      task.term = pack_term(part.operands.left, part.operands.right, tile, /*scale=*/1, region_->scratch(worker) + term_offset());
    }
    multiply_panel(task);
  }

  MatmulRegion* region_;
  const GemmKernel* kernel_;
  MatrixView result_;
  MatrixBlock rows_;
  Tiling tiling_;
  bool accumulate_;
  std::int64_t workers_ = num_workers();
  std::vector<GemmPart> parts_;
  std::int64_t depth_ = 0;        // of all parts
  std::int64_t panel_bytes_ = 0;  // of the largest part
  std::int64_t term_bytes_ = 0;
};

std::vector<GemmPart> parts_of(const GemmKernel& kernel, std::span<const GemmOperands> products) {
  std::vector<GemmPart> parts;
  for (const GemmOperands& operands : products) {
    const std::vector<InnerPart> ranges = split_inner_dimension(kernel, operands.a.columns);
    for (const InnerPart& inner : ranges) {
      parts.push_back({operands, inner, packed_row_bytes(inner, operands.a, operands.b.columns), panel_words(ranges)});
    }
  }
  return parts;
}

// The rows of a pass meet every panel, so they should stay in the last-level cache.
std::int64_t rows_per_pass(const GemmKernel& kernel, std::span<const GemmPart> parts, const MatrixView& result) {
  constexpr std::int64_t kMinRows = 384;
  constexpr std::int64_t kMaxRows = 2112;
  constexpr std::int64_t kCachedBytes = 8 << 20;
  std::int64_t row_bytes = 1;
  for (const GemmPart& part : result.type == GgmlType::kBF16 ? parts : parts.first(1)) {
    row_bytes += part.row_bytes;
  }
  return even_part(result.rows, std::clamp(kCachedBytes / row_bytes, kMinRows, kMaxRows), kernel.row_multiple);
}

// With few rows, packing is most of the work and sharing a panel gains nothing. Panels of floats are half as wide if there
// would be too few for the threads to pack.
Tiling tiling_of_pass(const GemmKernel& kernel, std::span<const GemmPart> parts, const MatrixBlock& rows, std::int64_t workers) {
  constexpr std::int64_t kFewRows = 64;
  const bool has_few_rows = rows.rows <= kFewRows;
  TileShape shape{kPanelColumns, kernel.row_multiple, has_few_rows ? kFewRows : kernel.row_multiple};
  const std::int64_t enough_panels = has_few_rows ? 2 * (workers - 1) : workers / 2;
  const auto may_narrow = [](const GemmPart& part) { return !part.inner.is_integer() && part.operands.panels == nullptr; };
  if (at::divup(rows.columns, shape.columns) < enough_panels && std::ranges::all_of(parts, may_narrow)) {
    shape.columns /= 2;
  }
  return {rows.row, rows.rows, rows.columns, shape, workers};
}

// A bf16 result needs all parts packed at once. Tells whether an fp32 copy of it would take less memory.
bool pays_to_round_afterwards(const GemmKernel& kernel, std::span<const GemmPart> parts, const MatrixView& result,
                              std::int64_t workers) {
  if (result.type != GgmlType::kBF16 || parts.size() == 1 || result.stride != result.bytes(result.columns)) {
    return false;
  }
  const std::int64_t rows = std::min(result.rows, rows_per_pass(kernel, parts, result));
  const std::int64_t panels = tiling_of_pass(kernel, parts, {0, rows, 0, result.columns}, workers).shared_panels();
  std::int64_t packed = 0;
  for (const GemmPart& part : parts) {
    packed += (rows * part.row_bytes) + (panels * part.bytes_to_pack());
  }
  return packed > packing_budget() + (2 * result.rows * result.stride);
}

}  // namespace

void add_tiled_gemm(MatmulRegion& region, const GemmKernel& kernel, std::span<const GemmOperands> products,
                    const MatrixView& result, bool accumulate) {
  TORCH_INTERNAL_ASSERT(!result.is_transposed && (result.type == GgmlType::kF32 || !accumulate));
  std::int64_t inner = 0;
  for (const GemmOperands& operands : products) {
    inner += operands.a.columns;
  }
  const std::int64_t workers = workers_for((result.rows + kPackingWork) * inner * result.columns);
  const std::vector<GemmPart> parts = parts_of(kernel, products);
  if (pays_to_round_afterwards(kernel, parts, result, workers)) {
    const MatrixView sums = region.view(at::empty({result.rows, result.columns}, at::kFloat));
    add_tiled_gemm(region, kernel, products, sums, /*accumulate=*/false);
    add_scaled_copy(region, sums, 1, result);
    return;
  }
  const std::int64_t step = rows_per_pass(kernel, parts, result);
  for (std::int64_t row = 0; row < result.rows; row += step) {
    const MatrixBlock rows{row, std::min(step, result.rows - row), 0, result.columns};
    const Tiling tiling = tiling_of_pass(kernel, parts, rows, workers);
    for (std::span<const GemmPart> left = parts; !left.empty();) {
      const auto pass =
          std::make_shared<GemmPass>(region, kernel, result, rows, tiling, accumulate || left.size() < parts.size());
      left = pass->take(left);
      pass->enqueue();
    }
  }
}

}  // namespace rhea::ops::cpu
