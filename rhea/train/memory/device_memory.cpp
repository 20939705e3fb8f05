#include "rhea/train/memory/device_memory.h"

#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/device/capabilities.h"

#include <ATen/Context.h>
#include <ATen/Parallel.h>
#include <c10/core/CachingDeviceAllocator.h>
#include <dlfcn.h>

namespace rhea {
namespace {

constexpr auto kAggregate = static_cast<std::size_t>(c10::CachingAllocator::StatType::AGGREGATE);

// mallinfo2() came with glibc 2.33, and the portable build is compiled for 2.28.
std::int64_t allocated_on_heap() {
  struct HeapInfo {
    std::size_t arena, ordblks, smblks, hblks, hblkhd, usmblks, fsmblks, uordblks, fordblks, keepcost;
  };
  static auto* const read_info = reinterpret_cast<HeapInfo (*)()>(dlsym(RTLD_DEFAULT, "mallinfo2"));
  const HeapInfo info = read_info != nullptr ? read_info() : HeapInfo{};
  return static_cast<std::int64_t>(info.uordblks + info.hblkhd);
}

}  // namespace

DeviceMemory peak_device_memory(at::Device device) {
  if (device.is_cpu()) {
    const double peak = peak_memory_gib(), total = total_memory_gib();
    return {peak, total > 0.0 ? peak / total : 0.0};
  }
  constexpr double kGib = 1 << 30;
  auto* allocator = c10::getDeviceAllocator(device.type());
  const auto stats = allocator->getDeviceStats(device.index());
  const auto [free, total] = allocator->getMemoryInfo(device.index());
  const double peak = static_cast<double>(stats.active_bytes[kAggregate].peak);
  return {peak / kGib, total > 0 ? peak / static_cast<double>(total) : 0.0};
}

FreeMemory free_device_memory(at::Device device, int ranks_here) {
  if (device.is_cpu()) {
    return free_memory(ranks_here, at::get_num_threads());
  }
  return {static_cast<double>(ops::available_gpu_bytes(device)), "on " + device.str()};
}

std::int64_t allocated_device_memory(at::Device device) {
  if (device.is_cpu()) {
    return allocated_on_heap() + static_cast<std::int64_t>(ops::cpu::allocated_in_large_blocks());
  }
  return c10::getDeviceAllocator(device.type())->getDeviceStats(device.index()).allocated_bytes[kAggregate].current;
}

double total_device_bytes(at::Device device, int ranks_here) {
  constexpr double kGib = 1 << 30;
  if (device.is_cpu()) {
    return total_memory_gib() * kGib / ranks_here;
  }
  at::globalContext().lazyInitDevice(device.type());
  return static_cast<double>(c10::getDeviceAllocator(device.type())->getMemoryInfo(device.index()).second);
}

}  // namespace rhea
