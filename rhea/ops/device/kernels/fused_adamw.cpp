#include "rhea/ops/device/kernels/fused_adamw.h"

#include "rhea/ops/device/fusions/fusion.h"
#include "rhea/ops/device/kernels/arguments.h"
#include "rhea/ops/device/kernels/launch.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/zeros.h>

#include <algorithm>

namespace rhea::ops {
namespace {

static_assert(kMomentBlock == std::int64_t{kernels::kVectorsPerBlock} * kernels::kVectorSize);

constexpr const char* kAdamWSource =
#include "fusion_text/dropout.inc"
// AdamW uses dropout's hash.
#include "fusion_text/adamw.inc"
    ;

void* row_address(const at::Tensor& x, std::int64_t row) {
  return x.defined() ? static_cast<char*>(x.data_ptr()) + (row * x.size(-1) * x.element_size()) : nullptr;
}

std::int64_t moment_blocks_per_row(const at::Tensor& weight) {
  return (weight.size(-1) + kMomentBlock - 1) / kMomentBlock;
}

kernels::AdamWArguments adamw_arguments(const AdamWTensors& tensors, const AdamWStep& step, std::int64_t first,
                                        std::int64_t rows) {
  return {.weight = row_address(tensors.weight, first),
          .gradient = row_address(tensors.gradient, first),
          .first = row_address(tensors.first, first),
          .second = row_address(tensors.second, first),
          .first_scales = static_cast<float*>(row_address(tensors.first_scales, first)),
          .second_scales = static_cast<float*>(row_address(tensors.second_scales, first)),
          .ranges = nullptr,
          .rows = static_cast<int>(rows),
          .columns = static_cast<int>(tensors.weight.size(-1)),
          .blocks_per_row = static_cast<int>(moment_blocks_per_row(tensors.weight)),
          .first_index = static_cast<unsigned>(step.key + step.index.first + (first * step.index.row_stride)),
          .row_stride = static_cast<unsigned>(step.index.row_stride),
          .key_high = static_cast<unsigned>(step.key >> 32),
          .beta1 = step.beta1,
          .beta2 = step.beta2,
          .first_gain = step.first_gain,
          .second_gain = step.second_gain,
          .eps = step.eps,
          .shrink = step.shrink,
          .step_size = step.step_size,
          .root_correction = step.root_correction,
          .least_range = kLeastMomentRange};
}

void launch_adamw(kernels::AdamWArguments arguments, const at::TensorOptions& options) {
  const std::int64_t blocks = std::int64_t{arguments.rows} * arguments.blocks_per_row;
  const std::int64_t threads = blocks * kernels::kVectorsPerBlock;
  if (arguments.first_scales == nullptr) {
    launch_kernel(kAdamWSource, "adamw_32bit", options, threads, &arguments);
    return;
  }
  const at::Tensor ranges = at::empty({blocks, sizeof(kernels::BlockRanges)}, options.dtype(at::kByte));
  arguments.ranges = static_cast<kernels::BlockRanges*>(ranges.data_ptr());
  launch_kernel(kAdamWSource, "adamw_ranges", options, threads, &arguments);
  launch_kernel(kAdamWSource, "adamw_8bit", options, threads, &arguments);
}

void launch_adamw_in_chunks(const AdamWTensors& tensors, const AdamWStep& step, std::int64_t blocks_at_once) {
  const std::int64_t rows = tensors.weight.numel() / tensors.weight.size(-1);
  const std::int64_t at_once = std::max<std::int64_t>(1, blocks_at_once / moment_blocks_per_row(tensors.weight));
  for (std::int64_t first = 0; first < rows; first += at_once) {
    launch_adamw(adamw_arguments(tensors, step, first, std::min(at_once, rows - first)), tensors.weight.options());
  }
}

// Returns the change of the weights and the moments after two steps, scaled to about 1. A step is near the last place of a bf16
// weight, so wrong random bits show. Rows end in a short vector, and every other row is not aligned.
at::Tensor two_adamw_steps(const at::TensorOptions& options, bool is_fused, bool is_8bit) {
  const at::Tensor start = check_values("weight", {24, 204}).to(options);
  const at::Tensor weight = start.clone();
  const at::Tensor first = at::zeros(start.sizes(), options.dtype(is_8bit ? at::kChar : at::kFloat));
  const at::Tensor second = at::zeros(start.sizes(), options.dtype(is_8bit ? at::kByte : at::kFloat));
  std::vector<at::Tensor> scales(2);
  if (is_8bit) {
    scales = at::zeros({2, start.size(0), moment_blocks_per_row(start)}, options.dtype(at::kFloat)).unbind();
  }
  AdamWStep step{.beta1 = 0.7F,
                 .beta2 = 0.6F,
                 .first_gain = 0.3F,
                 .second_gain = 0.4F,
                 .eps = 0.1F,
                 .shrink = 0.999F,
                 .step_size = 0.005F,
                 .root_correction = 1.3F,
                 .index = {.first = 77, .row_stride = 1000}};
  for (const char* name : {"first gradient", "second gradient"}) {
    const at::Tensor gradient = check_values(name, start.sizes()).to(options);
    const AdamWTensors tensors{weight, gradient, first, second, scales[0], scales[1]};
    step.key += 0x0123456789ABCDEF;
    if (is_fused) {
      launch_adamw_in_chunks(tensors, step, /*blocks_at_once=*/70);
    } else {
      adamw_step_by_aten(tensors, step);
    }
  }
  const at::Tensor change = weight.to(at::kFloat) - start.to(at::kFloat);
  const double unit = is_8bit ? 100 : 1;
  return at::cat({change / step.step_size, first.to(at::kFloat) / unit, second.to(at::kFloat) / unit});
}

at::Tensor adamw_example(const at::TensorOptions& options, bool is_fused) {
  return at::cat({two_adamw_steps(options, is_fused, /*is_8bit=*/true), two_adamw_steps(options, is_fused, /*is_8bit=*/false)});
}

}  // namespace

// The fallback differs in the last bit of fp32, which may round a few weights the other way.
const Fusion kAdamWFusion{.name = "AdamW", .run_example = adamw_example, .tolerance = 3e-2};

void fused_adamw_step(const AdamWTensors& tensors, const AdamWStep& step) {
  constexpr std::int64_t kBlocksAtOnce = 1 << 20;  // keeps offsets in 32 bits, and the temporary within the memory plan
  static_assert(kBlocksAtOnce * sizeof(kernels::BlockRanges) <= kAdamWChunkElements * kAdamWChunkBytesPerElement);
  launch_adamw_in_chunks(tensors, step, kBlocksAtOnce);
}

}  // namespace rhea::ops
