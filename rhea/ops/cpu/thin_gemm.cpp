#include "rhea/ops/cpu/thin_gemm.h"

#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/matmul/packing.h"
#include "rhea/ops/cpu/matmul/region.h"
#include "rhea/ops/cpu/matmul/tiling.h"
#include "rhea/ops/cpu/quantized_kernels.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/cpu/weight_kernels.h"
#include "rhea/ops/gradient.h"

#include <ATen/EmptyTensor.h>
#include <ATen/Parallel.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kGroup = 32;

// The packed GEMM overtakes these kernels where it multiplies in bf16 or int16, and for plain weights once packing is amortized.
std::int64_t max_rows(const at::Tensor& x, const Weight& weight) {
  if (weight.formats.is_for_inference || has_bfloat16_kernel(x, weight)) {
    return -1;
  }
  if (!is_inference()) {
    return 16;
  }
  if (x.scalar_type() == at::kBFloat16 && uses_bfloat16_instructions()) {
    return 64;
  }
  if (weight.formats.forward) {
    return weight.blocks ? 96 : 32;
  }
  return weight.blocks ? std::numeric_limits<std::int64_t>::max() : 512;
}

// Converts to fp32 and pads the rows with zeros to whole groups.
at::Tensor padded(const at::Tensor& x) {
  if (x.size(1) % kGroup == 0) {
    return (x.scalar_type() == at::kFloat ? x : x.to(at::kFloat)).contiguous();
  }
  at::Tensor result = at::zeros({x.size(0), at::divup(x.size(1), kGroup) * kGroup}, x.options().dtype(at::kFloat));
  result.narrow(1, 0, x.size(1)).copy_(x);
  return result;
}

// The second matmul of an adapter: scale u up^T.
struct LowRankUpdate {
  MatrixView u;
  MatrixView up;
  float scale = 1;
};

void add_adapter_to_block(const LowRankUpdate& update, const MatrixBlock& block, const MatrixView& y, void* buffer) {
  for (std::int64_t i = 0; i < block.columns; i += kPanelColumns) {
    const MatrixBlock tile{block.row, block.rows, block.column + i, std::min(kPanelColumns, block.columns - i)};
    auto* sums = y.at<float>(tile.row, tile.column);
    multiply_panel({.rows = tile.rows,
                    .columns = tile.columns,
                    .term = pack_term(update.u, update.up.transposed(), tile, update.scale, buffer),
                    .initial = sums,
                    .initial_stride = y.columns,
                    .result = sums,
                    .result_stride = y.columns});
  }
}

// With very few rows a task only streams weights from memory, and begins with cache misses. Short tasks then do not pay.
std::int64_t panels_per_task(const MatrixView& y, std::int64_t inner, std::int64_t panel_columns) {
  constexpr std::int64_t kStreamingRows = 4;
  constexpr std::int64_t kWeightsPerTask = 1 << 19;
  if (y.rows > kStreamingRows) {
    return 1;
  }
  const std::int64_t workers = num_workers();
  const std::int64_t tasks = workers * at::divup(1 + (inner * y.columns), workers * kWeightsPerTask);
  return at::divup(y.columns, tasks * panel_columns);
}

// The matmuls of one input. Phase 0 quantizes it and applies the adapters' down projections. In phase 1, each task multiplies a
// block by the weight and adds the adapter's up projection.
class ThinMatmuls {
 public:
  explicit ThinMatmuls(at::Tensor x) : x_(std::move(x)) {}

  at::Tensor add(const Weight& weight, const LowRank* adapter, int phase) {
    at::Tensor result = at::detail::empty_cpu({x_.size(0), weight.rows()}, at::kFloat);  // skips the dispatcher
    if (result.numel() == 0) {
      return result;
    }
    Output output{.y = region_.view(result), .phase = phase};
    if (adapter != nullptr) {
      add_down_projection(*adapter, output);
    }
    const QuantizedCheck check = quantized_check();
    const QuantizedKernels* kernels = quantized_kernels(weight.type(), check.allows_vnni);
    if (kernels != nullptr && !check.failed) {
      add_quantized(*kernels, weight.cpu_rows(), output);
    } else {
      add_float(weight, output);
    }
    return result;
  }

  void run() { region_.run(); }

 private:
  static constexpr std::int64_t kColumns = QuantizedKernels::kRowMultiple;

  struct Output {
    MatrixView y;
    int phase = 0;
    std::optional<LowRankUpdate> update = {};
  };

  void add_down_projection(const LowRank& adapter, Output& output) {
    const MatrixView u = view_of(add(adapter.down, nullptr, 0));
    output.phase = std::max(output.phase, region_.ready(u));
    output.update = {u, region_.view(adapter.up), static_cast<float>(adapter.scale)};
    region_.reserve_scratch(term_bytes(u, u.rows));
  }

  const MatrixView& floats() {
    if (!floats_) {
      floats_ = region_.view(padded(x_));
    }
    return *floats_;
  }

  template <class Multiply>
  void add_tasks(const Output& output, TileShape shape, const Multiply& multiply) {
    const MatrixView& y = output.y;
    shape.columns *= panels_per_task(y, x_.size(1), shape.columns);
    Tiling tiling(0, y.rows, y.columns, shape, num_workers());
    const std::int64_t tasks = tiling.runs() + tiling.tiles();
    region_.add(output.phase, tasks, (y.rows + kPackingWork) * x_.size(1) * y.columns,
                [this, tiling = std::move(tiling), multiply, y, update = output.update](std::int64_t task, int worker) {
                  const MatrixBlock block = task < tiling.runs() ? tiling.run(task) : tiling.tile(task - tiling.runs());
                  multiply(block);
                  if (update) {
                    add_adapter_to_block(*update, block, y, region_.scratch(worker));
                  }
                });
  }

  void add_float(const Weight& weight, const Output& output) {
    constexpr std::int64_t kBlockFloats = 1 << 16;  // a block of x stays in the L2 cache
    constexpr std::int64_t kRows = 6;               // a multiple of every register tile's
    const MatrixView x = floats();
    const std::int64_t block_rows = std::max<std::int64_t>(32, kBlockFloats / std::max(kGroup, x.columns));
    const auto multiply = weight_kernels(weight.type()).multiply;
    const TileShape shape{kColumns, kRows, kRows};
    add_tasks(output, shape, [=, y = output.y, rows = weight.cpu_rows()](const MatrixBlock& block) {
      const std::int64_t step = even_part(block.rows, block_rows, kRows);
      for (std::int64_t i = 0; i < block.rows; i += step) {
        multiply(rows, block.column, block.column + block.columns, x.at<float>(block.row + i, 0), x.columns,
                 std::min(step, block.rows - i), y.at<float>(block.row + i, 0), y.columns);
      }
    });
  }

  // Quantizes x in batches of rows. Each batch widens the weight again, so they are small only if threads would idle.
  void add_quantization(const QuantizedKernels& kernels, std::int64_t outputs) {
    constexpr std::int64_t kRowsPerTask = 4;
    const MatrixView x = floats();
    const bool has_few_panels = outputs < 2 * kColumns * (num_workers() - 1);
    batch_rows_ = has_few_panels ? std::clamp<std::int64_t>(at::divup(x.rows, 32) * 16, 16, 64) : 128;
    groups_ = std::make_unique_for_overwrite<ActivationGroup[]>(x.rows * x.columns / kGroup);
    const auto quantize = [this, x, &kernels](std::int64_t task, int /*worker*/) {
      for (std::int64_t row = task * kRowsPerTask; row < std::min(x.rows, (task + 1) * kRowsPerTask); ++row) {
        const std::int64_t first = row / batch_rows_ * batch_rows_;
        kernels.quantize(x.at<float>(row, 0), x.columns, batch_at(first) + (row - first), std::min(batch_rows_, x.rows - first));
      }
    };
    if (x.rows <= kRowsPerTask) {
      quantize(0, 0);  // spares the threads a barrier
    } else {
      region_.add(0, at::divup(x.rows, kRowsPerTask), x.rows * x.columns * kPackingWork, quantize);
    }
  }

  [[nodiscard]] ActivationGroup* batch_at(std::int64_t row) const { return groups_.get() + (row * floats_->columns / kGroup); }

  void add_quantized(const QuantizedKernels& kernels, const WeightRows& weight, const Output& output) {
    if (!groups_) {
      add_quantization(kernels, output.y.columns);
    }
    add_tasks(output, {kColumns, batch_rows_, batch_rows_}, [this, &kernels, weight, y = output.y](const MatrixBlock& block) {
      for (std::int64_t row = block.row; row < block.row + block.rows; row += batch_rows_) {
        kernels.multiply(weight, block.column, block.column + block.columns, batch_at(row), std::min(batch_rows_, y.rows - row),
                         y.at<float>(row, 0), y.columns);
      }
    });
  }

  at::Tensor x_;
  MatmulRegion region_;
  std::optional<MatrixView> floats_;
  std::unique_ptr<ActivationGroup[]> groups_;
  std::int64_t batch_rows_ = 0;
};

}  // namespace

bool has_bfloat16_kernel(const at::Tensor& x, const Weight& weight) {
  return x.is_cpu() && x.scalar_type() == at::kBFloat16 && weight.tensor.scalar_type() == at::kBFloat16 && x.numel() > 0 &&
         uses_bfloat16_instructions() && !has_amx();
}

bool is_thin(const at::Tensor& x, const Weight& weight) {
  return x.size(0) <= max_rows(x, weight) && x.is_cpu() && x.scalar_type() != at::kDouble && weight.has_kernels();
}

std::vector<at::Tensor> thin_gemms(const at::Tensor& x, std::span<const Projection> projections) {
  ThinMatmuls matmuls(x);
  std::vector<at::Tensor> results;
  for (const Projection& projection : projections) {
    results.push_back(matmuls.add(projection.weight, projection.addition, /*phase=*/1));
  }
  matmuls.run();
  return results;
}

at::Tensor thin_gemm(const at::Tensor& x, const Weight& weight) {
  const Projection projection{weight};
  return thin_gemms(x, {&projection, 1}).front();
}

}  // namespace rhea::ops::cpu
