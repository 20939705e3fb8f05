// Devices, memory, events and synchronization.
#include "tests/mock_cuda/mock_cuda.h"

#include <ATen/CPUGeneratorImpl.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/from_blob.h>
#include <c10/core/CachingDeviceAllocator.h>
#include <c10/core/impl/DeviceGuardImplInterface.h>
#include <c10/core/impl/alloc_cpu.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

// NOLINTBEGIN(*-reinterpret-cast, performance-no-int-to-ptr, *-avoid-non-const-global-variables)
namespace mock_cuda {
namespace {

struct Runtime {
  std::recursive_mutex mutex;
  std::map<void*, std::size_t> blocks;
  c10::CachingAllocator::Stat allocated;
  std::set<int> contexts;
  std::vector<std::function<void()>> deferred;
  std::atomic<std::uintptr_t> synchronizations = 1;
};

Runtime& runtime() {
  static auto* const state = new Runtime;  // NOLINT(*-owning-memory): tensors outlive static destructors
  return *state;
}

thread_local c10::DeviceIndex current_gpu = 0;

void open_context() {
  const std::scoped_lock lock(runtime().mutex);
  if (runtime().contexts.insert(current_gpu).second) {
    log_event("context " + std::to_string(current_gpu));
  }
}

// Turns a host address into one that faults, and back.
void* flip_address(const void* data) {
  return data == nullptr ? nullptr : reinterpret_cast<void*>(reinterpret_cast<std::uintptr_t>(data) ^ (std::uintptr_t{1} << 54));
}

std::int64_t total_memory() {
  return setting("MOCK_CUDA_MEMORY", std::int64_t{16} << 30);
}

struct MockAllocator final : c10::DeviceAllocator {
  c10::DataPtr allocate(std::size_t bytes) override {
    const std::scoped_lock lock(runtime().mutex);
    open_context();
    TORCH_CHECK_WITH(OutOfMemoryError, runtime().allocated.current + static_cast<std::int64_t>(bytes) <= total_memory(),
                     "CUDA out of memory");
    void* data = c10::alloc_cpu(bytes + 1);
    std::memset(data, 0xFF, bytes);  // NaN, for whoever reads it before writing
    runtime().blocks[data] = bytes;
    runtime().allocated.increase(bytes);
    return {flip_address(data), data, release, at::Device(at::kCUDA, current_gpu)};
  }

  static void release(void* data) {
    const std::scoped_lock lock(runtime().mutex);
    runtime().allocated.decrease(runtime().blocks.extract(data).mapped());
    c10::free_cpu(data);
  }

  void copy_data(void* to, const void* from, std::size_t bytes) const override {
    std::memcpy(flip_address(to), flip_address(from), bytes);
  }
  bool initialized() override { return true; }
  void emptyCache(c10::MempoolId_t /*pool*/) override {}
  void recordStream(const c10::DataPtr& /*data*/, c10::Stream /*stream*/) override {}
  void resetAccumulatedStats(c10::DeviceIndex /*gpu*/) override {}
  void resetPeakStats(c10::DeviceIndex /*gpu*/) override {}

  c10::CachingDeviceAllocator::DeviceStats getDeviceStats(c10::DeviceIndex /*gpu*/) override {
    const std::scoped_lock lock(runtime().mutex);
    c10::CachingDeviceAllocator::DeviceStats stats;
    stats.allocated_bytes[0] = stats.active_bytes[0] = stats.reserved_bytes[0] = runtime().allocated;
    return stats;
  }

  std::pair<std::size_t, std::size_t> getMemoryInfo(c10::DeviceIndex gpu) override {
    const std::int64_t used = getDeviceStats(gpu).allocated_bytes[0].current;
    log_event("allocated " + std::to_string(used));
    return {total_memory() - used, total_memory()};
  }
};

struct PinnedAllocator final : c10::Allocator {
  c10::DataPtr allocate(std::size_t bytes) override {
    open_context();
    void* data = c10::alloc_cpu(bytes + 1);
    return {data, data, release, at::kCPU};
  }
  static void release(void* data) { c10::free_cpu(data); }
  void copy_data(void* to, const void* from, std::size_t bytes) const override { default_copy_data(to, from, bytes); }
};

// There is one stream. An event holds the number of synchronizations before it, and is complete after the next one.
struct MockGuard final : c10::impl::DeviceGuardImplInterface {
  at::DeviceType type() const override { return at::kCUDA; }
  at::Device getDevice() const override { return {at::kCUDA, current_gpu}; }
  at::Device exchangeDevice(at::Device gpu) const override { return {at::kCUDA, std::exchange(current_gpu, gpu.index())}; }
  void setDevice(at::Device gpu) const override { current_gpu = gpu.index(); }
  void uncheckedSetDevice(at::Device gpu) const noexcept override { current_gpu = gpu.index(); }
  c10::DeviceIndex deviceCount() const noexcept override { return static_cast<c10::DeviceIndex>(setting("MOCK_CUDA_GPUS", 1)); }
  c10::Stream getStream(at::Device gpu) const override { return c10::Stream(c10::Stream::DEFAULT, gpu); }
  c10::Stream getDefaultStream(at::Device gpu) const override { return getStream(gpu); }
  c10::Stream exchangeStream(c10::Stream stream) const override { return stream; }
  void* getStreamNativeHandle(c10::Stream /*stream*/) const override { return nullptr; }
  void block(void* /*event*/, const c10::Stream& /*stream*/) const override {}
  void record(void** event, const c10::Stream& /*stream*/, c10::DeviceIndex /*gpu*/, c10::EventFlag /*flag*/) const override {
    *event = reinterpret_cast<void*>(runtime().synchronizations.load());
  }
  bool queryEvent(void* event) const override { return reinterpret_cast<std::uintptr_t>(event) < runtime().synchronizations; }
  void synchronizeEvent(void* /*event*/) const override { synchronize("event"); }
  void synchronizeStream(const c10::Stream& /*stream*/) const override { synchronize("stream"); }
  void synchronizeDevice(c10::DeviceIndex /*gpu*/) const override { synchronize("device"); }
};

}  // namespace

std::int64_t setting(const char* name, std::int64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::stoll(text) : otherwise;
}

bool variable_names(const char* variable, const std::string& op) {
  const char* value = std::getenv(variable);
  return value != nullptr && op == value;
}

double wrong_factor(const std::string& op) {
  return variable_names("MOCK_CUDA_WRONG", op) ? 2 : 1;
}

bool is_ampere() {
  return setting("MOCK_CUDA_CAPABILITY", 90) >= 80;
}

void log_event(const std::string& line) {
  if (const char* path = std::getenv("MOCK_CUDA_LOG")) {
    std::ofstream(path, std::ios::app) << line + "\n";
  }
}

c10::Allocator* device_allocator() {
  static MockAllocator allocator;
  return &allocator;
}

bool is_pinned(const at::Tensor& host) {
  return host.storage().data_ptr().get_deleter() == PinnedAllocator::release;
}

void* host_address(const void* device) {
  return flip_address(device);
}

at::Tensor host_view(const at::Tensor& device) {
  TORCH_CHECK(device.is_cuda(), "expected a CUDA tensor, got one on ", device.device());
  const auto keep_alive = [storage = device.storage()](void* /*data*/) {};
  return at::for_blob(flip_address(device.const_data_ptr()), device.sizes())
      .strides(device.strides())
      .deleter(keep_alive)
      .options(at::TensorOptions(device.dtype()))
      .resizeable_storage()
      .allocator(c10::GetAllocator(at::kCPU))
      .make_tensor();
}

at::Tensor upload_as(const at::Tensor& host, const at::TensorOptions& options) {
  at::Tensor device = at::empty(host.sizes(), options);
  host_view(device).copy_(host);
  return device;
}

void synchronize(const std::string& reason) {
  const std::scoped_lock lock(runtime().mutex);
  log_event("sync " + reason);
  ++runtime().synchronizations;
  for (const auto& work : std::exchange(runtime().deferred, {})) {
    work();
  }
}

void defer_until_synchronized(std::function<void()> work) {
  const std::scoped_lock lock(runtime().mutex);
  runtime().deferred.push_back(std::move(work));
}

C10_REGISTER_GUARD_IMPL(CUDA, MockGuard)

}  // namespace mock_cuda

namespace at {

// libtorch looks its CUDA hooks up by this name.
struct CUDAHooks final : CUDAHooksInterface {
  const Generator& getDefaultGenerator(DeviceIndex) const override { return detail::getDefaultCPUGenerator(); }
  explicit CUDAHooks(CUDAHooksArgs /*unused*/) {}
  void init() const override { c10::SetAllocator(kCUDA, mock_cuda::device_allocator()); }
  bool hasCUDA() const override { return deviceCount() > 0; }
  bool isBuilt() const override { return true; }
  bool isAvailable() const override { return hasCUDA(); }
  bool hasPrimaryContext(DeviceIndex /*gpu*/) const override { return true; }
  DeviceIndex deviceCount() const override { return mock_cuda::MockGuard().deviceCount(); }
  std::string showConfig() const override { return "  - a mock of CUDA\n"; }
  Allocator* getPinnedMemoryAllocator() const override {
    static mock_cuda::PinnedAllocator allocator;
    return &allocator;
  }
};
REGISTER_CUDA_HOOKS(CUDAHooks)

}  // namespace at
// NOLINTEND(*-reinterpret-cast, performance-no-int-to-ptr, *-avoid-non-const-global-variables)
