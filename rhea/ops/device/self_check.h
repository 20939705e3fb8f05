// Compares a GPU with the CPU kernels on the forward and backward pass of one small transformer layer with its loss.
#pragma once

#include "rhea/core/ggml_type.h"

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <cstdint>
#include <optional>
#include <string>

namespace rhea::ops {

struct LayerCheck {
  at::ScalarType dtype = at::kFloat;  // on the GPU; the CPU computes in fp32
  std::int64_t seq_len = 48;
  std::int64_t head_dim = 64;  // a multiple of 8
  bool has_documents = true;
  std::int64_t window = 0;
  double dropout = 0;
  std::optional<GgmlType> quantized = {};  // a type that quantize() writes, for one frozen matrix
};

struct Difference {
  std::string tensor;  // an op's output or a weight's gradient
  double error = 0;    // the L2 norm of the difference, relative to the CPU's tensor
  double tolerance = 0;

  bool is_tolerable() const { return error <= tolerance; }  // false for NaN
};

// Returns the first tensor that differs by more than rounding explains, or else the one that differs most. Throws libtorch's
// errors.
Difference compare_with_cpu(at::Device gpu, const LayerCheck& check);

// Runs the default check in fp32 and, if the GPU has it, in bf16. Returns what went wrong; empty: nothing.
std::string self_check(at::Device gpu);

}  // namespace rhea::ops
