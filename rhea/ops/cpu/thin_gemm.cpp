#include "rhea/ops/cpu/thin_gemm.h"

#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/lora/low_rank_kernel.h"
#include "rhea/ops/cpu/panel_gemm.h"
#include "rhea/ops/cpu/quantized_kernels.h"
#include "rhea/ops/cpu/weight_kernels.h"
#include "rhea/ops/gradient.h"

#include <ATen/EmptyTensor.h>
#include <ATen/Parallel.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <limits>
#include <memory>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kGroup = 32;
constexpr std::int64_t kGrainProducts = 1 << 16;  // worth starting a thread for

// The packed GEMM overtakes these kernels where it multiplies in bf16 or int16, and for plain weights once packing is amortized.
std::int64_t max_rows(const at::Tensor& x, const Weight& weight) {
  if (!is_inference()) {
    return 16;
  }
  if (x.scalar_type() == at::kBFloat16 && multiplies_bfloat16()) {
    return 64;
  }
  if (weight.int16_matmuls) {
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

// Calls multiply(begin, end) in parallel for ranges of the weight's rows.
template <class Multiply>
void split_weight(const at::Tensor& x, std::int64_t out, const Multiply& multiply) {
  constexpr std::int64_t kRows = QuantizedKernels::kRowMultiple;
  const std::int64_t grain = at::divup(kGrainProducts, std::max<std::int64_t>(1, kRows * x.numel()));
  at::parallel_for(0, at::divup(out, kRows), grain,
                   [&](std::int64_t begin, std::int64_t end) { multiply(begin * kRows, std::min(end * kRows, out)); });
}

void multiply_int16(const QuantizedKernels& kernels, const at::Tensor& x, const Weight& weight, float* y) {
  constexpr std::int64_t kGrainRows = 32;
  const std::int64_t count = x.size(0), columns = x.size(1), out = weight.rows();
  const auto groups = std::make_unique_for_overwrite<ActivationGroup[]>(static_cast<std::size_t>(x.numel() / kGroup));
  const float* from = x.const_data_ptr<float>();
  at::parallel_for(0, count, kGrainRows, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t i = begin; i < end; ++i) {
      kernels.quantize(from + i * columns, columns, groups.get() + i, count);
    }
  });
  const WeightRows rows = weight.cpu_rows();
  split_weight(x, out,
               [&](std::int64_t begin, std::int64_t end) { kernels.multiply(rows, begin, end, groups.get(), count, y, out); });
}

void multiply_float(const at::Tensor& x, const Weight& weight, float* y) {
  constexpr std::int64_t kBlockFloats = 1 << 16, kMinBlockRows = 32;  // a block of x stays in the L2 cache
  const std::int64_t count = x.size(0), stride = x.size(1), out = weight.rows();
  const std::int64_t block_rows = std::max(kMinBlockRows, kBlockFloats / std::max(kGroup, stride));
  const std::int64_t step = at::divup(count, at::divup(count, block_rows));
  const auto multiply = weight_kernels(weight.type()).multiply;
  const WeightRows rows = weight.cpu_rows();
  const float* from = x.const_data_ptr<float>();
  if (out <= QuantizedKernels::kRowMultiple) {  // a LoRA adapter's few rows cannot be split
    at::parallel_for(0, count, kMinBlockRows, [&](std::int64_t begin, std::int64_t end) {
      for (std::int64_t i = begin; i < end; i += kMinBlockRows) {
        multiply(rows, 0, out, from + i * stride, stride, std::min(kMinBlockRows, end - i), y + i * out, out);
      }
    });
    return;
  }
  split_weight(x, out, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t i = 0; i < count; i += step) {
      multiply(rows, begin, end, from + i * stride, stride, std::min(step, count - i), y + i * out, out);
    }
  });
}

}  // namespace

bool has_bfloat16_kernel(const at::Tensor& x, const Weight& weight) {
  return x.is_cpu() && x.scalar_type() == at::kBFloat16 && weight.tensor.scalar_type() == at::kBFloat16 && x.numel() > 0 &&
         has_panel_gemm(at::kBFloat16);
}

bool is_thin(const at::Tensor& x, const Weight& weight) {
  return x.size(0) <= max_rows(x, weight) && x.is_cpu() && x.scalar_type() != at::kDouble && weight.has_kernels();
}

void add_thin_low_rank(const at::Tensor& y, const at::Tensor& u, const at::Tensor& up, double scale) {
  constexpr std::int64_t kUpdateColumns = LowRankUpdate::kBlockColumns;
  const at::Tensor factor = (up.scalar_type() == at::kFloat ? up : up.to(at::kFloat)).contiguous();
  const LowRankUpdate update{.u = u.const_data_ptr<float>(),
                             .up = factor.const_data_ptr<float>(),
                             .y = y.mutable_data_ptr<float>(),
                             .rows = y.size(0),
                             .columns = y.size(1),
                             .rank = u.size(1),
                             .scale = static_cast<float>(scale)};
  const std::int64_t grain = at::divup(kGrainProducts, std::max<std::int64_t>(1, kUpdateColumns * u.numel()));
  at::parallel_for(0, at::divup(update.columns, kUpdateColumns), grain, [&update](std::int64_t begin, std::int64_t end) {
    for (std::int64_t block = begin; block < end; ++block) {
      add_low_rank_block(update, block * kUpdateColumns);
    }
  });
}

at::Tensor thin_gemm(const at::Tensor& x, const Weight& weight) {
  at::Tensor y = at::detail::empty_cpu({x.size(0), weight.rows()}, at::kFloat);  // skips the dispatcher
  if (y.numel() == 0) {
    return y;
  }
  if (const QuantizedKernels* kernels = quantized_kernels(weight.type())) {
    multiply_int16(*kernels, padded(x), weight, y.mutable_data_ptr<float>());
  } else if (has_bfloat16_kernel(x, weight)) {
    panel_gemm(x.contiguous(), weight.tensor.t(), /*accumulate=*/false, y, nullptr);
  } else {
    multiply_float(padded(x), weight, y.mutable_data_ptr<float>());
  }
  return y;
}

}  // namespace rhea::ops::cpu
