// Small matmuls of fixed random values, by a kernel and by a plain loop in fp64. They run on the caller's thread, without ATen's
// operators or the task queue.
#pragma once

#include <vector>

namespace rhea::ops::cpu {

struct GemmKernel;  // matmul/microkernel.h

struct SampleProducts {
  std::vector<double> found;
  std::vector<double> expected;

  // Returns the largest difference, or infinity if a value is not finite. The products are scaled to a root mean square of 1.
  [[nodiscard]] double largest_error() const;
};

// Multiplies as in forward and as in backward.
SampleProducts gemm_samples(const GemmKernel& kernel);

// Multiplies one row and several rows by each type that quantized_kernels.h has on this CPU.
SampleProducts quantized_samples(bool allows_vnni);

}  // namespace rhea::ops::cpu
