#include "rhea/ops/device/capabilities.h"

#include "rhea/ops/device/attention/kernels.h"
#include "rhea/ops/device/disabled_kernels.h"

#include <ATen/Context.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/ops/addmm.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/zeros.h>
#include <c10/core/CachingDeviceAllocator.h>

#include <array>
#include <map>
#include <mutex>

namespace rhea::ops {
namespace {

bool has_attention_kernel(std::string_view name, AttentionKernel kernel, at::Device gpu, at::ScalarType dtype,
                          std::int64_t head_dim) {
  return passes_trial({.kernel = name, .gpu = gpu.index(), .dtype = dtype, .size = head_dim}, [&] {
    const at::Tensor x = at::zeros({16, 1, head_dim}, at::TensorOptions(dtype).device(gpu));
    const AttentionInputs inputs{.query = x, .key = x, .value = x};
    const SpanOffsets offsets(std::array{AttentionSpan{.queries = 16, .keys = 16}}, gpu);
    kernel(inputs, offsets, {.has_backward = true}).backward(inputs, /*output=*/x, /*grad=*/x);
  });
}

}  // namespace

int gpu_count() {
  return at::Context::hasCUDA() ? static_cast<int>(at::detail::getCUDAHooks().deviceCount()) : 0;
}

std::int64_t available_gpu_bytes(at::Device gpu) {
  constexpr auto kAllPools = static_cast<std::size_t>(c10::CachingAllocator::StatType::AGGREGATE);
  at::globalContext().lazyInitDevice(gpu.type());  // `rhea validate` has not used the GPU yet
  auto* allocator = c10::getDeviceAllocator(gpu.type());
  const auto stats = allocator->getDeviceStats(gpu.index());
  const std::int64_t cached = stats.reserved_bytes[kAllPools].current - stats.allocated_bytes[kAllPools].current;
  return static_cast<std::int64_t>(allocator->getMemoryInfo(gpu.index()).first) + cached;
}

bool passes_trial(const Trial& trial, const std::function<void()>& run,
                  const std::function<void(const std::string&)>& on_failure) {
  static std::mutex mutex;  // backward runs on a thread of its own
  static std::map<Trial, bool> results;
  const std::scoped_lock lock(mutex);
  if (const auto known = results.find(trial); known != results.end()) {
    return known->second;
  }
  if (is_kernel_disabled(trial.kernel)) {
    return results[trial] = false;
  }
  std::string reason;
  try {
    run();
    return results[trial] = true;
  } catch (const c10::OutOfMemoryError&) {
    throw;
  } catch (const c10::Error& error) {
    reason = error.what_without_backtrace();
  } catch (const std::runtime_error&) {  // its text is the kernel's whole source
    reason = "NVRTC cannot compile it";
  }
  if (on_failure) {
    on_failure(reason.substr(0, reason.find('\n')));
  }
  return results[trial] = false;
}

bool has_fp32_output_matmul(at::Device gpu, at::ScalarType dtype) {
  return passes_trial({.kernel = "mm", .gpu = gpu.index(), .dtype = dtype}, [&] {
    const at::Tensor x = at::zeros({16, 16}, at::TensorOptions(dtype).device(gpu));
    at::mm(x, x, at::kFloat);
  });
}

bool has_fp32_output_addmm(at::Device gpu, at::ScalarType dtype) {
  return passes_trial({.kernel = "addmm", .gpu = gpu.index(), .dtype = dtype}, [&] {
    const at::Tensor x = at::zeros({16, 16}, at::TensorOptions(dtype).device(gpu));
    at::Tensor sums = at::zeros({16, 16}, x.options().dtype(at::kFloat));
    at::addmm_out(sums, sums, x, x, at::kFloat);
  });
}

bool has_flash_attention(at::Device gpu, at::ScalarType dtype, std::int64_t head_dim) {
  return at::isReducedFloatingType(dtype) && has_attention_kernel("flash", flash_kernel, gpu, dtype, head_dim);
}

bool has_efficient_attention(at::Device gpu, at::ScalarType dtype, std::int64_t head_dim) {
  return head_dim % 8 == 0 && has_attention_kernel("efficient", efficient_kernel, gpu, dtype, head_dim);
}

}  // namespace rhea::ops
