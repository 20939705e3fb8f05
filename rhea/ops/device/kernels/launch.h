// CUDA kernels for what the jiterator (fusions/fusion.h) cannot express: updates in place, and reads through an index.
//
// NVRTC compiles the text of a *_kernel.h file on first use, after arguments.h and vectors_kernel.h, with `Element` naming a
// dtype. NVRTC and the driver are looked up at run time, so the build needs no CUDA. Threads of one launch never communicate,
// which lets tests run the same text on the CPU. Multiplications and additions are fused only by an explicit fmaf().
#pragma once

#include <c10/core/TensorOptions.h>

#include <cstdint>

namespace rhea::ops {

// Runs at least `threads` threads of a kernel on the current stream of the GPU in `element`, whose dtype is fp32, fp16 or bf16.
// `source` must be static, and `arguments` points to the kernel's only parameter. Throws c10::Error. Thread-safe.
void launch_kernel(const char* source, const char* kernel, const c10::TensorOptions& element, std::int64_t threads,
                   const void* arguments);

// Returns 90 for compute capability 9.0.
int compute_capability(int gpu);

}  // namespace rhea::ops
