// A mock CUDA backend for the CPU build of libtorch. Preloaded into a program, it makes "cuda" tensors live in host memory and
// computes them with ATen's CPU kernels, so Rhea's GPU code runs unchanged. It says nothing about real kernels, streams or speed.
//
// Like a GPU, it rejects ops that mix devices, crashes when the host dereferences a device pointer, and delivers asynchronous
// copies to the host only at the next synchronization.
//
//   MOCK_CUDA_GPUS=N           visible GPUs (1)
//   MOCK_CUDA_CAPABILITY=N     below 80: no FlashAttention, no bf16 attention and no bf16 matmul with an fp32 result (90)
//   MOCK_CUDA_MEMORY=BYTES     of a GPU (16 GiB)
//   MOCK_CUDA_WRONG=OP         the results of this op or fused kernel, such as aten::silu or swiglu_forward, are doubled;
//                              adamw_8bit draws other random bits; nccl stands for all-reduce and reduce-scatter
//   MOCK_CUDA_MISSING=OP       this op throws as if the build had no kernel for the GPU
//   MOCK_CUDA_LOG=FILE         gets a line for each synchronization, context, and op of interest
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <string>

namespace mock_cuda {

std::int64_t setting(const char* name, std::int64_t otherwise);
bool variable_names(const char* variable, const std::string& op);
double wrong_factor(const std::string& op);  // 2 for MOCK_CUDA_WRONG, else 1
bool is_ampere();
void log_event(const std::string& line);

c10::Allocator* device_allocator();
bool is_pinned(const at::Tensor& host);

// Returns a CPU tensor on the memory of a "cuda" tensor.
at::Tensor host_view(const at::Tensor& device);
void* host_address(const void* device);

at::Tensor upload_as(const at::Tensor& host, const at::TensorOptions& options);

// Makes the host wait for the device: logs it, and runs what was deferred.
void synchronize(const std::string& reason);
void defer_until_synchronized(std::function<void()> work);

}  // namespace mock_cuda
