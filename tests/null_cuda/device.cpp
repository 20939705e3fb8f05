// The properties of a T4, an RTX 4090 or an H100. Only this file needs the layout of CUDA's structs.
#if __has_include(<cuda_runtime_api.h>)  // tools also parse it without CUDA's headers

#include "tests/null_cuda/null_cuda.h"

#include <cuda_runtime_api.h>
#include <dlfcn.h>

#include <cstdio>
#include <limits>

namespace null_cuda {
namespace {

struct Architecture {
  int capability;
  int binary;  // the newest that libtorch has kernels for
  int multiprocessors;
  int threads;       // of a multiprocessor
  int shared_bytes;  // of a block
};

Architecture architecture() {
  static const std::int64_t capability = setting("NULL_CUDA_CAPABILITY", 89);
  switch (capability) {
    case 75: return {75, 75, 40, 1024, 65536};
    case 89: return {89, 86, 128, 1536, 101376};
    case 90: return {90, 90, 132, 2048, 232448};
    default: std::abort();
  }
}

cudaDeviceProp properties() {
  const Architecture gpu = architecture();
  cudaDeviceProp all{};
  std::snprintf(all.name, sizeof all.name, "null");
  all.major = gpu.capability / 10;
  all.minor = gpu.capability % 10;
  all.totalGlobalMem = total_bytes();
  all.l2CacheSize = 32 << 20;
  all.warpSize = 32;
  all.multiProcessorCount = gpu.multiprocessors;
  all.maxBlocksPerMultiProcessor = 16;
  all.maxThreadsPerMultiProcessor = gpu.threads;
  all.maxThreadsPerBlock = all.maxThreadsDim[0] = all.maxThreadsDim[1] = 1024;
  all.maxThreadsDim[2] = 64;
  all.maxGridSize[0] = std::numeric_limits<int>::max();
  all.maxGridSize[1] = all.maxGridSize[2] = 65535;
  all.sharedMemPerBlock = 48 << 10;
  all.sharedMemPerBlockOptin = gpu.shared_bytes;
  all.sharedMemPerMultiprocessor = gpu.shared_bytes + 1024;
  all.regsPerBlock = all.regsPerMultiprocessor = 65536;
  return all;
}

std::size_t attribute_of(const cudaDeviceProp& all, cudaDeviceAttr attribute) {
  switch (attribute) {
    case cudaDevAttrComputeCapabilityMajor: return all.major;
    case cudaDevAttrComputeCapabilityMinor: return all.minor;
    case cudaDevAttrMultiProcessorCount: return all.multiProcessorCount;
    case cudaDevAttrWarpSize: return all.warpSize;
    case cudaDevAttrMaxGridDimX: return all.maxGridSize[0];
    case cudaDevAttrMaxSharedMemoryPerBlock: return all.sharedMemPerBlock;
    case cudaDevAttrMaxSharedMemoryPerBlockOptin: return all.sharedMemPerBlockOptin;
    case cudaDevAttrMaxSharedMemoryPerMultiprocessor: return all.sharedMemPerMultiprocessor;
    default: return all.maxThreadsPerBlock;
  }
}

int do_nothing() {
  return 0;
}

}  // namespace

int max_shared_bytes() {
  return architecture().shared_bytes;
}

extern "C" {

cudaError_t cudaDriverGetVersion(int* version) {
  *version = static_cast<int>(setting("NULL_CUDA_DRIVER", CUDART_VERSION));
  return cudaSuccess;
}

int cuDriverGetVersion(int* version) {
  return cudaDriverGetVersion(version);
}

cudaError_t cudaRuntimeGetVersion(int* version) {
  *version = CUDART_VERSION;
  return cudaSuccess;
}

cudaError_t cudaGetDeviceCount(int* count) {
  if (setting("NULL_CUDA_DRIVER", CUDART_VERSION) < CUDART_VERSION) {
    return cudaErrorInsufficientDriver;
  }
  *count = static_cast<int>(setting("NULL_CUDA_GPUS", 1));
  return cudaSuccess;
}

cudaError_t cudaGetDevice(int* gpu) {
  *gpu = this_thread().gpu;
  return cudaSuccess;
}

cudaError_t cudaSetDevice(int gpu) {
  this_thread().gpu = gpu;
  return cudaSuccess;
}

cudaError_t cudaGetDeviceProperties(cudaDeviceProp* all, int /*gpu*/) {
  *all = properties();
  return cudaSuccess;
}

cudaError_t cudaDeviceGetAttribute(int* value, cudaDeviceAttr attribute, int /*gpu*/) {
  *value = static_cast<int>(attribute_of(properties(), attribute));
  return cudaSuccess;
}

cudaError_t cudaDeviceGetPCIBusId(char* text, int length, int gpu) {
  std::snprintf(text, length, "0000:%02d:00.0", gpu);
  return cudaSuccess;
}

cudaError_t cudaDeviceCanAccessPeer(int* can, int /*gpu*/, int /*peer*/) {
  *can = 0;
  return cudaSuccess;
}

cudaError_t cudaFuncGetAttributes(cudaFuncAttributes* attributes, const void* /*kernel*/) {
  *attributes = {};
  attributes->ptxVersion = attributes->binaryVersion = architecture().binary;
  attributes->maxThreadsPerBlock = 1024;
  return cudaSuccess;
}

cudaError_t cudaFuncSetAttribute(const void* /*kernel*/, cudaFuncAttribute attribute, int value) {
  const bool is_too_much = attribute == cudaFuncAttributeMaxDynamicSharedMemorySize && value > max_shared_bytes();
  return is_too_much ? cudaErrorInvalidValue : cudaSuccess;
}

cudaError_t cudaGetDriverEntryPointByVersion(const char* name, void** function, unsigned /*version*/,
                                             unsigned long long /*flags*/, cudaDriverEntryPointQueryResult* result) {
  void* const own = ::dlsym(RTLD_DEFAULT, name);
  *function = own != nullptr ? own : reinterpret_cast<void*>(do_nothing);
  if (result != nullptr) {
    *result = cudaDriverEntryPointSuccess;
  }
  return cudaSuccess;
}

int cuDeviceGetAttribute(int* value, int attribute) {
  constexpr int kSupportsVirtualMemory = 102;
  *value = attribute == kSupportsVirtualMemory ? 1 : 0;
  return 0;
}

int cuDevicePrimaryCtxGetState(int /*gpu*/, unsigned* flags, int* is_active) {
  *flags = 0;
  *is_active = 1;
  return 0;
}

int cuCtxGetCurrent(void** context) {
  static void* const primary = new_handle();
  *context = primary;
  return 0;
}

}  // extern "C"
}  // namespace null_cuda

#endif
