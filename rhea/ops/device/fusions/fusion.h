// Elementwise GPU kernels that ATen's jiterator compiles at run time from the text of the *_kernel.h files. That text is plain
// C++ without includes, so tests compile it for the CPU too. Each fusion has a fallback in ATen ops, which it must match.
#pragma once

#include "rhea/ops/device/difference.h"

#include <ATen/core/Tensor.h>

#include <vector>

namespace rhea::ops {

struct Fusion {
  const char* name;
  at::Tensor (*run_example)(const at::TensorOptions& options, bool is_fused);  // on fixed inputs
  double tolerance;
};

extern const Fusion kSwigluFusion;
extern const Fusion kDropoutFusion;
extern const Fusion kDequantizeFusion;
// These are kernels of kernels/launch.h, checked in the same way.
extern const Fusion kAdamWFusion;  // fp32 and bf16 only
extern const Fusion kDecodeFusion;

// Compares the fusion on a GPU with its fallback on the CPU. Throws if it does not compile or launch.
Difference check_fusion(const Fusion& fusion, const at::TensorOptions& options);

// Returns whether the fusion passes that check. The first call for a GPU and dtype runs it, and warns if it fails.
bool can_fuse(const Fusion& fusion, const at::TensorOptions& options);

// Applies a function template of `source` to broadcast tensors, followed by the scalars. The jiterator converts all tensors to
// their common dtype, which the outputs have too, so kernels that need integers take floating-point values as bits.
std::vector<at::Tensor> launch_fused(const char* source, const char* function, int outputs, at::TensorList tensors,
                                     at::ArrayRef<at::Scalar> scalars = {});

}  // namespace rhea::ops
