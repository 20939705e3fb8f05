#include "rhea/ops/adamw/adamw_step.h"

#include "rhea/ops/adamw/adamw_kernels.h"
#include "rhea/ops/adamw/adamw_steps.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/kernels/fused_adamw.h"
#include "rhea/ops/stochastic_rounding.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/constant_pad_nd.h>

#include <algorithm>
#include <vector>

namespace rhea::ops {
namespace {

// Some rows of the tensors, seen as [rows, blocks, kMomentBlock].
class BlockedRows {
 public:
  BlockedRows(std::int64_t first, std::int64_t count, std::int64_t columns)
      : first_(first), count_(count), columns_(columns), blocks_((columns + kMomentBlock - 1) / kMomentBlock) {}

  // Returns an fp32 copy.
  [[nodiscard]] at::Tensor load(const at::Tensor& tensor) const {
    const std::int64_t missing = (blocks_ * kMomentBlock) - columns_;
    const at::Tensor values = rows_of(tensor).to(at::kFloat, /*non_blocking=*/false, /*copy=*/true);
    return (missing == 0 ? values : at::constant_pad_nd(values, {0, missing})).view({count_, blocks_, kMomentBlock});
  }

  void store(const at::Tensor& values, const at::Tensor& tensor) const {
    rows_of(tensor).copy_(values.flatten(1).narrow(1, 0, columns_));
  }

  [[nodiscard]] at::Tensor scales(const at::Tensor& all) const { return rows_of(all).unsqueeze(-1); }

  [[nodiscard]] at::Tensor noise(const AdamWStep& step, at::Device device) const {
    const auto options = at::TensorOptions(at::kInt).device(device);
    const auto start = static_cast<std::uint64_t>(step.index.first + (first_ * step.index.row_stride));
    const at::Tensor rows =
        at::arange(count_, options).mul_(step.index.row_stride).add_(static_cast<std::int32_t>(start + step.key));
    const at::Tensor indices = rows.view({-1, 1, 1}).add(at::arange(blocks_ * kMomentBlock, options).view({-1, kMomentBlock}));
    return to_random_bits(indices, static_cast<std::int32_t>(step.key >> 32));
  }

 private:
  [[nodiscard]] at::Tensor rows_of(const at::Tensor& tensor) const {
    return tensor.view({-1, tensor.size(-1)}).narrow(0, first_, count_);
  }

  std::int64_t first_;
  std::int64_t count_;
  std::int64_t columns_;
  std::int64_t blocks_;
};

struct Companded {
  at::Tensor codes;
  at::Tensor unit;
};

// Returns whole numbers c with c^2 unit near the magnitudes, which it overwrites. `shift` selects a byte of the noise.
Companded compand(const at::Tensor& magnitudes, float largest, const at::Tensor& noise, int shift) {
  const at::Tensor unit = magnitudes.amax(-1, /*keepdim=*/true).clamp_min_(kLeastMomentRange).div_(largest * largest);
  const at::Tensor offset = noise.bitwise_right_shift(shift).bitwise_and_(0xFF).to(at::kFloat).add_(0.5).mul_(0x1p-8);
  return {.codes = magnitudes.mul_(unit.reciprocal()).sqrt_().add_(offset).floor_().clamp_max_(largest), .unit = unit};
}

void update_chunk(const AdamWTensors& tensors, const AdamWStep& step, const BlockedRows& rows) {
  const bool is_8bit = tensors.first_scales.defined();
  const at::Tensor first = rows.load(tensors.first);
  const at::Tensor second = rows.load(tensors.second);
  if (is_8bit) {
    first.mul_(first.abs()).mul_(rows.scales(tensors.first_scales));
    second.square_().square_().mul_(rows.scales(tensors.second_scales));
  }
  {
    const at::Tensor gradient = rows.load(tensors.gradient);
    first.mul_(step.beta1).add_(gradient, step.first_gain);
    second.mul_(step.beta2).addcmul_(gradient, gradient, step.second_gain);
  }
  if (!is_8bit) {
    rows.store(first, tensors.first);
    rows.store(second, tensors.second);
  }
  const at::Tensor& root = second.sqrt_();
  const at::Tensor noise = rows.noise(step, first.device());
  {
    const at::Tensor weight = rows.load(tensors.weight).mul_(step.shrink);
    weight.addcdiv_(first, root.mul(step.root_correction).add_(step.eps), -step.step_size);
    if (tensors.weight.scalar_type() == at::kBFloat16) {
      round_to_bfloat16(weight, noise);
    }
    rows.store(weight, tensors.weight);
  }
  if (is_8bit) {
    const Companded of_first = compand(first.abs(), kLargestFirstCode, noise, 16);
    rows.store(of_first.codes.copysign_(first), tensors.first);
    rows.scales(tensors.first_scales).copy_(of_first.unit);
    const Companded of_root = compand(root, kLargestSecondCode, noise, 24);
    rows.store(of_root.codes.clamp_min_(1), tensors.second);
    rows.scales(tensors.second_scales).copy_(of_root.unit.square());
  }
}

float* scales_or_null(const at::Tensor& scales) {
  return scales.defined() ? scales.mutable_data_ptr<float>() : nullptr;
}

cpu::Stage adamw_stage(const AdamWTensors& tensors, const AdamWStep& step) {
  const cpu::AdamWMatrix matrix{.weight = tensors.weight.mutable_data_ptr(),
                                .gradient = tensors.gradient.const_data_ptr(),
                                .first = tensors.first.mutable_data_ptr(),
                                .second = tensors.second.mutable_data_ptr(),
                                .first_scales = scales_or_null(tensors.first_scales),
                                .second_scales = scales_or_null(tensors.second_scales),
                                .columns = tensors.weight.size(-1),
                                .is_bfloat16 = tensors.weight.scalar_type() == at::kBFloat16};
  const auto update_rows = [matrix, step](std::int64_t begin, std::int64_t end) { cpu::adamw_rows(matrix, step, begin, end); };
  cpu::Stage stage = cpu::range_stage(tensors.weight.numel() / matrix.columns, kAdamWTaskElements / matrix.columns, update_rows);
  stage.waits = false;
  return stage;
}

}  // namespace

void adamw_step_by_aten(const AdamWTensors& tensors, const AdamWStep& step) {
  const std::int64_t columns = tensors.weight.size(-1);
  const std::int64_t rows = tensors.weight.numel() / std::max<std::int64_t>(columns, 1);
  const std::int64_t at_once = std::max<std::int64_t>(1, kAdamWChunkElements / std::max(columns, kMomentBlock));
  for (std::int64_t first = 0; first < rows; first += at_once) {
    update_chunk(tensors, step, BlockedRows(first, std::min(at_once, rows - first), columns));
  }
}

void adamw_steps(std::span<const AdamWUpdate> updates) {
  std::vector<cpu::Stage> stages;
  for (const auto& [tensors, step] : updates) {
    if (tensors.weight.numel() == 0) {
      continue;
    }
    if (tensors.weight.is_cpu()) {
      stages.push_back(adamw_stage(tensors, step));
    } else if (can_fuse(kAdamWFusion, tensors.weight.options())) {
      fused_adamw_step(tensors, step);
    } else {
      adamw_step_by_aten(tensors, step);
    }
    tensors.weight.unsafeGetTensorImpl()->bump_version();  // as an ATen op would
  }
  cpu::run_stages(stages);
}

void adamw_step(const AdamWTensors& tensors, const AdamWStep& step) {
  const AdamWUpdate update{.tensors = tensors, .step = step};
  adamw_steps({&update, 1});
}

}  // namespace rhea::ops
