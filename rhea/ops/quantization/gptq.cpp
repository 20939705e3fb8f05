#include "rhea/ops/quantization/gptq.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/quantization/block_format.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/linalg_cholesky_ex.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <vector>

namespace rhea::ops {
namespace {

constexpr std::int64_t kColumnsAtOnce = 128;
constexpr double kRelativeRoundoff = 1e-4;

// Blocks whose scales are written, but not yet their levels.
struct ScaledBlocks {
  at::Tensor bytes;
  at::Tensor scales, offsets;  // [groups of a row, out]
};

// The error of int16 is far below that of estimating from a few thousand tokens, and below that of the blocks. That of int8
// is small enough for the correction, which is itself small.
at::Tensor fast_product(const at::Tensor& a, const at::Tensor& b, bool may_be_coarse = false) {
  Weight operand(b);
  if (b.size(0) >= kLeastIntegerWidth && may_be_coarse && cpu::int8_is_faster()) {
    operand.formats.backward = MatmulFormat::kInt8;
  } else if (b.size(0) >= kLeastIntegerWidth && cpu::int16_is_faster()) {
    operand.formats.backward = MatmulFormat::kInt16;
  }
  return multiply_by(a, operand, at::kFloat);
}

// Computes the lower triangle of x^T x, a panel at a time, and mirrors it.
at::Tensor hessian_of(const at::Tensor& x) {
  constexpr std::int64_t kPanel = 3 * kColumnsAtOnce;
  const std::int64_t size = x.size(1);
  const at::Tensor hessian = at::empty({size, size}, x.options());
  for (std::int64_t first = 0; first < size; first += kPanel) {
    const std::int64_t end = std::min(size, first + kPanel);
    const at::Tensor rows = fast_product(x.slice(1, first, end).t(), x.slice(1, 0, end));
    hessian.slice(0, first, end).slice(1, 0, end).copy_(rows);
    hessian.slice(0, 0, first).slice(1, first, end).copy_(rows.slice(1, 0, first).t());
  }
  return hessian;
}

// Takes the median, because a few channels of a language model are thousands of times larger than the rest.
double typical_diagonal(const at::Tensor& hessian) {
  const at::Tensor diagonal = hessian.diagonal();
  const double typical = std::max(diagonal.median().item<double>(), kRelativeRoundoff * diagonal.mean().item<double>());
  return typical > 0 ? typical : 1;
}

// Damping keeps the compensation from relying on directions that the few calibration tokens happen to lack.
at::Tensor damped_cholesky(const at::Tensor& hessian) {
  const at::Tensor diagonal = hessian.diagonal();
  for (const double damping : {0.05, 0.5, 5.0, 50.0, 5e2, 5e3, 5e4, 5e5}) {
    diagonal.mul_(1 + kRelativeRoundoff).add_(damping);
    const auto [factor, failure] = at::linalg_cholesky_ex(hessian);
    if (failure.item<int>() == 0) {
      return factor;
    }
  }
  fail("calibration: the inputs of a layer are not finite");
}

ScaledBlocks fit_all_scales(const at::Tensor& weight, GgmlType type, const at::Tensor& importance) {
  const GgmlBlock block = ggml_block(type);
  const std::int64_t groups = weight.size(1) / level_range(type).group_size;
  const at::Tensor bytes = at::empty({weight.size(0), weight.size(1) / block.elements * block.bytes}, at::kByte);
  const at::Tensor scales = at::empty({groups, weight.size(0)}, at::kFloat);
  const at::Tensor offsets = at::empty(scales.sizes(), at::kFloat);
  cpu::run_ranges(weight.size(0), 16, [&](std::int64_t begin, std::int64_t end) {
    std::vector<Grid> grids(groups);
    auto scale_of = scales.accessor<float, 2>();
    auto offset_of = offsets.accessor<float, 2>();
    for (std::int64_t row = begin; row < end; ++row) {
      fit_scales(type, weight.const_data_ptr<float>() + row * weight.size(1), importance.const_data_ptr<float>(), grids,
                 bytes.mutable_data_ptr<std::uint8_t>() + row * bytes.size(1));
      for (std::int64_t group = 0; group < groups; ++group) {
        scale_of[group][row] = grids[group].scale;
        offset_of[group][row] = grids[group].offset;
      }
    }
  });
  return {.bytes = bytes, .scales = scales, .offsets = offsets};
}

// Returns numbers from -0.5 to 0.5, which make rounding to nearest stochastic.
at::Tensor dither_of(const at::Tensor& column) {
  at::Tensor dither = column.clone(at::MemoryFormat::Contiguous);
  for (float& value : std::span(dither.mutable_data_ptr<float>(), dither.numel())) {
    value = rounding_offset(value) - 0.5F;
  }
  return dither;
}

// Returns the levels [out, in] int8. Each column is rounded after adding the errors of those before it, times their feedback.
at::Tensor compensated_levels(const at::Tensor& weight, const ScaledBlocks& blocks, const LevelRange& range,
                              const InputStatistics& statistics, bool is_stochastic) {
  const at::Tensor errors = weight.t().index_select(0, statistics.order);  // a row holds a column until that is rounded
  const at::Tensor levels = at::empty(errors.sizes(), at::kChar);
  const at::Tensor factors = blocks.scales.reciprocal().nan_to_num(0, 0, 0);
  const auto* order = statistics.order.const_data_ptr<std::int64_t>();
  for (std::int64_t first = 0; first < errors.size(0); first += kColumnsAtOnce) {
    const std::int64_t end = std::min(errors.size(0), first + kColumnsAtOnce);
    const at::Tensor feedback = statistics.feedback.slice(1, first, end).t().contiguous();
    const at::Tensor targets = errors.slice(0, first, end) + fast_product(feedback.slice(1, 0, first), errors.slice(0, 0, first));
    for (std::int64_t i = first; i < end; ++i) {
      const std::int64_t group = order[i] / range.group_size;
      const at::Tensor target = targets[i - first].addmv(errors.slice(0, first, i).t(), feedback[i - first].slice(0, first, i));
      target.sub_(blocks.offsets[group]).mul_(factors[group]);
      if (is_stochastic) {
        target.add_(dither_of(errors[i]));
      }
      const at::Tensor level = target.round_().clamp_(range.lowest, range.highest);
      levels[order[i]].copy_(level);
      errors[i].sub_(blocks.offsets[group]).addcmul_(level, blocks.scales[group], -1);
    }
  }
  return levels.t().contiguous();
}

}  // namespace

// Each matrix is freed as soon as possible: one of an 8B model takes most of a gigabyte.
InputStatistics input_statistics(const at::Tensor& inputs, const at::Tensor& exact_inputs) {
  const at::Tensor x = inputs.detach().reshape({-1, inputs.size(-1)}).to(at::kFloat);
  at::Tensor lower = hessian_of(x);
  const at::Tensor ascending = lower.diagonal().argsort(/*stable=*/true, 0);
  const at::Tensor rank = ascending.argsort();
  lower = lower.index_select(0, ascending);
  lower = lower.index_select(1, ascending);
  const double unit = typical_diagonal(lower);
  lower = damped_cholesky(lower.div_(unit));

  at::Tensor correction = fast_product(x.t(), exact_inputs.detach().reshape(x.sizes()) - x, /*may_be_coarse=*/true);
  correction = correction.index_select(0, ascending).div_(unit);
  if (!correction.sum().isfinite().item<bool>()) {
    fail("calibration: the inputs of a layer are not finite");
  }
  correction = correction.cholesky_solve(lower);
  correction = correction.index_select(0, rank);

  // Reversed, the lower Cholesky factor for the ascending order is an upper one for the descending order.
  const at::Tensor pivots = lower.diagonal().clone();
  return {.order = ascending.flip(0),
          .feedback = lower.div_(pivots).flip({0, 1}),
          .importance = pivots.square().index_select(0, rank),
          .correction = correction};
}

at::Tensor quantize_calibrated(const at::Tensor& weight, GgmlType type, const InputStatistics& statistics, bool is_stochastic) {
  const GgmlBlock block = ggml_block(type);
  if (weight.size(1) % block.elements != 0 || weight.size(1) != statistics.order.size(0)) {
    fail("rows of {} numbers cannot be calibrated as {}", weight.size(1), block.name);
  }
  constexpr double kCorrectionShare = 0.7;  // the full correction overfits the calibration tokens
  const at::Tensor values =
      fast_product(weight, statistics.correction.t(), /*may_be_coarse=*/true).mul_(kCorrectionShare).add_(weight);
  const ScaledBlocks blocks = fit_all_scales(values, type, statistics.importance);
  const at::Tensor levels = compensated_levels(values, blocks, level_range(type), statistics, is_stochastic);
  const auto* from = levels.const_data_ptr<std::int8_t>();
  auto* to = blocks.bytes.mutable_data_ptr<std::uint8_t>();
  for (std::int64_t i = 0; i < levels.numel() / block.elements; ++i) {
    pack_levels(type, from + i * block.elements, to + i * block.bytes);
  }
  return blocks.bytes;
}

}  // namespace rhea::ops
