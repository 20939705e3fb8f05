#include "rhea/ops/stochastic_rounding.h"

#include "rhea/ops/cpu/task_queue.h"

#include <algorithm>
#include <cmath>

namespace rhea::ops {
namespace {

// Clears these low bits of contiguous fp32 values, after adding noise to them.
void drop_low_bits(const at::Tensor& values, std::uint32_t dropped) {
  constexpr std::int64_t kGrain = 1 << 14;
  if (!values.is_cpu()) {
    const at::Tensor noise = to_random_bits(values.view(at::kInt).clone(), 0).masked_fill_(values.isnan(), 0);
    const auto mask = static_cast<std::int64_t>(dropped);
    values.view(at::kInt).add_(noise.bitwise_and_(mask)).bitwise_and_(-mask - 1);
    return;
  }
  auto* data = values.mutable_data_ptr<float>();
  cpu::run_ranges(values.numel(), kGrain, [data, dropped](std::int64_t begin, std::int64_t end) {
    for (std::int64_t i = begin; i < end; ++i) {
      const std::uint32_t noise = std::isnan(data[i]) ? 0 : rounding_noise(data[i]) & dropped;
      data[i] = std::bit_cast<float>((std::bit_cast<std::uint32_t>(data[i]) + noise) & ~dropped);
    }
  });
}

bool loses_bits(at::ScalarType from, at::ScalarType to) {
  return from == at::kFloat && (to == at::kBFloat16 || to == at::kHalf);
}

}  // namespace

void copy_weights(const at::Tensor& to, const at::Tensor& from) {
  constexpr std::int64_t kFewestAtOnce = 1 << 18;
  if (!loses_bits(from.scalar_type(), to.scalar_type()) || from.dim() == 0 || from.numel() == 0) {
    to.copy_(from);
    return;
  }
  // fp16's subnormal numbers are then rounded again, by less than 3e-8.
  const std::uint32_t dropped = to.scalar_type() == at::kBFloat16 ? 0xFFFF : 0x1FFF;
  const std::int64_t rows =
      1 + std::max(from.size(0) / 64, kFewestAtOnce / (from.numel() / from.size(0)));  // bounds the temporaries
  for (std::int64_t first = 0; first < from.size(0); first += rows) {
    const at::Tensor values = from.detach().slice(0, first, first + rows).clone(at::MemoryFormat::Contiguous);
    drop_low_bits(values, dropped);
    to.slice(0, first, first + rows).copy_(values);
  }
}

at::Tensor rounded_weights(const at::Tensor& values, at::ScalarType dtype) {
  if (!loses_bits(values.scalar_type(), dtype)) {
    return values.to(dtype);
  }
  at::Tensor rounded = values.new_empty(values.sizes(), values.options().dtype(dtype));
  copy_weights(rounded, values);
  return rounded;
}

}  // namespace rhea::ops
