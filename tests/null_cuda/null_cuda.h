// A null CUDA runtime. Preloaded, it replaces the CUDA runtime, the driver, cuBLAS and NCCL with functions that log and do
// nothing. All host code of libtorch's CUDA build still runs: argument checks, kernel selection, NVRTC, the caching allocator and
// ProcessGroupNCCL. No value, race or time means anything.
//
//   NULL_CUDA_GPUS=N         visible GPUs (1)
//   NULL_CUDA_CAPABILITY=N   75, 89 or 90 (89)
//   NULL_CUDA_MIB=N          memory of a GPU (80,000)
//   NULL_CUDA_DRIVER=N       the driver's CUDA version (13000)
//   NULL_CUDA_HANG_AT=N      at the N-th collective, rank 1 stops for ever, and the streams of the others wait for it
//   NULL_CUDA_LOG=FILE       gets a line for each event: see counts.py
//
// The functions have C linkage, so they declare only the leading arguments that they read, and int for CUDA's enums.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#define NULL_CUDA_SUCCEEDS(function) \
  extern "C" int function() {        \
    return 0;                        \
  }

namespace null_cuda {

// Larger copies are skipped, and larger tensors read as zeros.
inline constexpr std::size_t kMostRealBytes = 4096;

std::int64_t setting(const char* name, std::int64_t otherwise);
void log_event(const std::string& line);

// Logs work on a stream, and counts it for this thread.
void log_launch(const std::string& line);

struct ThreadState {
  int gpu = 0;
  int last_error = 0;
  std::int64_t launches = 0;
  bool hangs = false;  // at its next launch
};
ThreadState& this_thread();

// Returns a distinct pointer that is not null.
void* new_handle();

std::size_t total_bytes();
int max_shared_bytes();
std::atomic<bool>& streams_are_blocked();

}  // namespace null_cuda
