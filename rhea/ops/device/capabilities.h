// What this libtorch can do on a GPU. Each question is answered by trying the kernel once, which needs no CUDA header and no
// table of architectures.
#pragma once

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <cstdint>

namespace rhea::ops {

// Returns the number of visible GPUs: 0 with a CPU build of libtorch, or without a driver.
int gpu_count();

// Returns whether the GPU multiplies matrices of `dtype` into an fp32 result. bf16 needs compute capability 8.0.
bool has_fp32_output_matmul(at::Device gpu, at::ScalarType dtype);

// Returns whether FlashAttention runs forward and backward. It needs fp16 or bf16, compute capability 8.0, and a head_dim that is
// a multiple of 8 and at most 256.
bool has_flash_attention(at::Device gpu, at::ScalarType dtype, std::int64_t head_dim);

}  // namespace rhea::ops
