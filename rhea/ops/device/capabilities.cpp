#include "rhea/ops/device/capabilities.h"

#include "rhea/ops/device/flash_attention.h"

#include <ATen/Context.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/zeros.h>

#include <functional>
#include <map>
#include <mutex>
#include <tuple>

namespace rhea::ops {
namespace {

// Remembers which kernels libtorch has refused. Thread-safe: backward runs on a thread of its own.
class KernelTrials {
 public:
  using Key = std::tuple<at::DeviceIndex, at::ScalarType, std::int64_t>;

  bool succeeds(const Key& key, const std::function<void()>& trial) {
    const std::scoped_lock lock(mutex_);
    if (const auto known = results_.find(key); known != results_.end()) {
      return known->second;
    }
    try {
      trial();
      return results_[key] = true;
    } catch (const c10::OutOfMemoryError&) {
      throw;
    } catch (const c10::Error&) {
      return results_[key] = false;
    }
  }

 private:
  std::mutex mutex_;
  std::map<Key, bool> results_;
};

}  // namespace

int gpu_count() {
  return at::Context::hasCUDA() ? static_cast<int>(at::detail::getCUDAHooks().deviceCount()) : 0;
}

bool has_fp32_output_matmul(at::Device gpu, at::ScalarType dtype) {
  static KernelTrials trials;
  return trials.succeeds({gpu.index(), dtype, 0}, [&] {
    const at::Tensor x = at::zeros({16, 16}, at::TensorOptions(dtype).device(gpu));
    at::mm(x, x, at::kFloat);
  });
}

bool has_flash_attention(at::Device gpu, at::ScalarType dtype, std::int64_t head_dim) {
  static KernelTrials trials;
  return at::isReducedFloatingType(dtype) && trials.succeeds({gpu.index(), dtype, head_dim}, [&] {
    try_flash_attention(at::zeros({1, 16, 1, head_dim}, at::TensorOptions(dtype).device(gpu)));
  });
}

}  // namespace rhea::ops
