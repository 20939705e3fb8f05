// What this libtorch can do on a GPU. Each question is answered by trying the kernel once, which needs no CUDA header and no
// table of architectures.
#pragma once

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace rhea::ops {

// Returns the number of visible GPUs: 0 with a CPU build of libtorch, or without a driver.
int gpu_count();

// Returns the bytes that this process can still allocate on the GPU, those in the allocator's cache included.
std::int64_t available_gpu_bytes(at::Device gpu);

struct Trial {
  std::string_view kernel;  // a string literal
  at::DeviceIndex gpu = 0;
  at::ScalarType dtype = at::kFloat;
  std::int64_t size = 0;
  auto operator<=>(const Trial&) const = default;
};

// Returns whether `run` ends without an exception, and remembers that. `on_failure` gets the exception's first line. Thread-safe.
// A kernel that the user has disabled fails without being run.
bool passes_trial(const Trial& trial, const std::function<void()>& run,
                  const std::function<void(const std::string&)>& on_failure = {});

// Returns whether the GPU multiplies matrices of `dtype` into an fp32 result. bf16 needs compute capability 8.0.
bool has_fp32_output_matmul(at::Device gpu, at::ScalarType dtype);

// Returns whether it also adds that result to an fp32 matrix in place.
bool has_fp32_output_addmm(at::Device gpu, at::ScalarType dtype);

// Returns whether FlashAttention runs forward and backward. It needs fp16 or bf16, compute capability 8.0, and a head_dim that is
// a multiple of 8 and at most 256.
bool has_flash_attention(at::Device gpu, at::ScalarType dtype, std::int64_t head_dim);

// The same for memory-efficient attention, which also has fp32, larger heads, and fp16 on older GPUs.
bool has_efficient_attention(at::Device gpu, at::ScalarType dtype, std::int64_t head_dim);

}  // namespace rhea::ops
