// Which tensors our CPU kernels take, their element type, and what a pass over them costs.
#pragma once

#include "rhea/core/work_meter.h"

#include <ATen/core/LegacyTypeDispatch.h>
#include <ATen/core/Tensor.h>

namespace rhea::ops {

// Makes views and detached tensors without autograd's bookkeeping, which would be much of a step's serial work.
using WithoutAutograd = at::AutoDispatchBelowADInplaceOrView;

// Returns x detached and contiguous, as a kernel reads it and a backward pass keeps it.
inline at::Tensor kernel_input(const at::Tensor& x) {
  const WithoutAutograd guard;
  return x.detach().contiguous();
}

// Reading or writing as many tensors of this size, each once.
inline WorkAmount bytes_of(const at::Tensor& tensor, int times) {
  return {.bytes = static_cast<double>(times) * static_cast<double>(tensor.numel() * tensor.element_size())};
}

namespace cpu {

// One pass over this many elements takes a few microseconds, which pays for handing a task to another thread.
inline constexpr std::int64_t kElementsPerTask = 1 << 14;

// True if our kernels take this tensor: fp32 or bf16 on the CPU.
inline bool has_kernels_for(const at::Tensor& x) {
  return x.is_cpu() && (x.scalar_type() == at::kFloat || x.scalar_type() == at::kBFloat16);
}

// f(float()) or f(at::BFloat16()): f is generic in the type of its argument.
template <class F>
void with_element_type(at::ScalarType dtype, const F& f) {
  TORCH_INTERNAL_ASSERT(dtype == at::kFloat || dtype == at::kBFloat16);
  dtype == at::kFloat ? f(float()) : f(at::BFloat16());
}

}  // namespace cpu
}  // namespace rhea::ops
