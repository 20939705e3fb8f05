// Device and pinned memory are address space that nothing touches, so an 8B model takes no RAM.
#include "tests/null_cuda/null_cuda.h"

#include <sys/mman.h>

#include <cstring>
#include <map>
#include <mutex>

namespace null_cuda {
namespace {

constexpr int kOutOfMemory = 2;
constexpr int kDeviceToHost = 2;
enum MemoryType { kUnregistered, kPinned, kDevice };

struct Block {
  std::size_t bytes;
  MemoryType type;
};

struct Memory {
  std::mutex mutex;
  std::map<const char*, Block> blocks;
  std::size_t reserved = 0;  // on the device

  bool reserve(std::size_t bytes) {
    if (reserved + bytes > total_bytes()) {
      log_event("full");
      return false;
    }
    reserved += bytes;
    log_event("reserved " + std::to_string(reserved) + " " + std::to_string(this_thread().gpu));
    return true;
  }

  // The kernel counts a shared mapping neither for `ulimit -d` nor in RssAnon, which so apply to the host's memory alone.
  void* map(Block block) {
    const int sharing = block.type == kDevice ? MAP_SHARED : MAP_PRIVATE;
    void* data = ::mmap(nullptr, block.bytes + 1, PROT_READ | PROT_WRITE, sharing | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    blocks[static_cast<const char*>(data)] = block;
    return data;
  }
};

Memory& memory() {
  static auto* const all = new Memory;  // tensors outlive static destructors
  return *all;
}

}  // namespace

std::size_t total_bytes() {
  return setting("NULL_CUDA_MIB", 80000) << 20;
}

// The start of cudaPointerAttributes.
struct PointerAttributes {
  int type;
  int gpu;
};

extern "C" {

int cudaMalloc(void** data, std::size_t bytes) {
  const std::scoped_lock lock(memory().mutex);
  if (!memory().reserve(bytes)) {
    return this_thread().last_error = kOutOfMemory;
  }
  *data = memory().map({.bytes = bytes, .type = kDevice});
  return 0;
}

// Expandable segments: address space, and pages whose handle is their size. Mapping them does nothing.
int cuMemAddressReserve(void** data, std::size_t bytes) {
  const std::scoped_lock lock(memory().mutex);
  *data = memory().map({.bytes = bytes, .type = kDevice});
  return 0;
}

int cuMemCreate(std::size_t* handle, std::size_t bytes) {
  const std::scoped_lock lock(memory().mutex);
  *handle = bytes;
  return memory().reserve(bytes) ? 0 : kOutOfMemory;
}

int cuMemRelease(std::size_t handle) {
  const std::scoped_lock lock(memory().mutex);
  memory().reserved -= handle;
  return 0;
}

int cudaHostAlloc(void** data, std::size_t bytes) {
  const std::scoped_lock lock(memory().mutex);
  *data = memory().map({.bytes = bytes, .type = kPinned});
  return 0;
}

int cudaFree(void* data) {
  const std::scoped_lock lock(memory().mutex);
  if (const auto entry = memory().blocks.extract(static_cast<const char*>(data))) {
    memory().reserved -= entry.mapped().type == kDevice ? entry.mapped().bytes : 0;
    ::munmap(data, entry.mapped().bytes + 1);
  }
  return 0;
}

int cudaFreeHost(void* data) {
  return cudaFree(data);
}

int cudaMemGetInfo(std::size_t* free, std::size_t* total) {
  const std::scoped_lock lock(memory().mutex);
  *total = total_bytes();
  *free = *total - memory().reserved;
  return 0;
}

int cudaPointerGetAttributes(PointerAttributes* attributes, const char* data) {
  const std::scoped_lock lock(memory().mutex);
  *attributes = {.type = kUnregistered, .gpu = this_thread().gpu};
  if (const auto next = memory().blocks.upper_bound(data); next != memory().blocks.begin()) {
    const auto& [start, block] = *std::prev(next);
    attributes->type = data < start + block.bytes ? block.type : kUnregistered;
  }
  return 0;
}

int cudaMemcpyAsync(void* to, const void* from, std::size_t bytes, int direction) {
  log_launch("kernel memcpy");
  if (bytes <= kMostRealBytes) {
    std::memmove(to, from, bytes);
  } else if (direction == kDeviceToHost) {
    std::memset(to, 0, bytes);
  }
  return 0;
}

int cudaMemcpy(void* to, const void* from, std::size_t bytes, int direction) {
  log_event("sync");
  return cudaMemcpyAsync(to, from, bytes, direction);
}

int cudaMemsetAsync(void* data, int value, std::size_t bytes) {
  log_launch("kernel memset");
  std::memset(data, value, std::min(bytes, kMostRealBytes));
  return 0;
}

}  // extern "C"
}  // namespace null_cuda
