#include "rhea/ops/device/grouped_matmul.h"

#include "rhea/core/log.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/difference.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/device/kernels/launch.h"
#include "rhea/ops/device/self_check.h"

#include <ATen/ops/_grouped_mm.h>
#include <ATen/ops/tensor.h>

#include <array>

namespace rhea::ops {
namespace {

at::Tensor ends_of_groups(const at::Tensor& counts, at::Device device) {
  return to_device(counts.cumsum(0, at::kInt), device);
}

at::Tensor counts_as_tensor(std::span<const std::int64_t> counts) {
  return at::tensor(at::IntArrayRef(counts.data(), counts.size()), at::kLong);
}

void try_grouped_matmul(at::Device gpu) {
  constexpr std::array<std::int64_t, 3> kCounts = {3, 0, 13};
  constexpr double kRounding = 1e-2;
  const at::Tensor x = check_values("x", {16, 16}).to(at::kBFloat16);
  const at::Tensor matrices = check_values("matrices", {3, 16, 16}).to(at::kBFloat16);
  const auto compute_on = [&](at::Device device) {
    const at::Tensor y = grouped_matmul(x.to(device), matrices.to(device).mT(), kCounts);
    return grouped_weight_gradient(grouped_matmul(y, matrices.to(device), kCounts), x.to(device), kCounts);
  };
  TORCH_CHECK(relative_difference(compute_on(gpu), compute_on(at::kCPU)) <= kRounding, "it differs from the CPU");
}

// On other GPUs, libtorch would synchronize and loop over the groups.
bool has_grouped_kernel(at::Device gpu) {
  const auto check_gpu = [gpu] {
    TORCH_CHECK(compute_capability(gpu.index()) / 10 == 9 || compute_capability(gpu.index()) / 10 == 10);
  };
  const auto warn = [](const std::string& reason) { log_warning("experts do not use grouped matmuls: {}", reason); };
  return passes_trial({.kernel = "grouped_mm's GPU", .gpu = gpu.index()}, check_gpu) &&
         passes_trial({.kernel = "grouped_mm", .gpu = gpu.index()}, [gpu] { try_grouped_matmul(gpu); }, warn);
}

}  // namespace

bool has_grouped_matmul(const at::Tensor& x, const Weight& weights) {
  constexpr std::int64_t kAlignment = 8;  // 16 bytes
  const auto is_aligned = [](const at::Tensor& tensor) {
    return tensor.is_contiguous() && tensor.storage_offset() % kAlignment == 0 && tensor.size(-1) % kAlignment == 0;
  };
  if (!x.is_cuda() || x.scalar_type() != at::kBFloat16 || x.numel() == 0 || weights.blocks || weights.tensor.dim() != 3) {
    return false;
  }
  constexpr std::int64_t kMostGroups = 1023;  // of the kernel
  const at::Tensor& stack = weights.tensor;
  return is_aligned(x) && is_aligned(stack) && stack.size(1) % kAlignment == 0 && stack.size(0) <= kMostGroups &&
         has_grouped_kernel(x.device());
}

at::Tensor grouped_matmul(const at::Tensor& x, const at::Tensor& matrices, std::span<const std::int64_t> counts) {
  return at::_grouped_mm(x, matrices.to(x.scalar_type()), ends_of_groups(counts_as_tensor(counts), x.device()));
}

// The kernel may hang on an empty group, or leave its result unwritten, so it gets only the others.
at::Tensor grouped_weight_gradient(const at::Tensor& grad, const at::Tensor& x, std::span<const std::int64_t> counts) {
  const at::Tensor rows = counts_as_tensor(counts);
  const at::Tensor used = rows.nonzero().flatten();
  at::Tensor of_used = at::_grouped_mm(grad.t(), x, ends_of_groups(rows.index_select(0, used), x.device()));
  if (used.numel() == rows.numel()) {
    return of_used;
  }
  return x.new_zeros({rows.numel(), grad.size(1), x.size(1)}).index_copy_(0, to_device(used, x.device()), of_used);
}

}  // namespace rhea::ops
