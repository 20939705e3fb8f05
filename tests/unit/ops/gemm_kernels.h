// Runs the packed matmul with each kernel of each instruction set, where the library would take only the fastest.
#pragma once

#include "compare.h"
#include "rhea/ops/cpu/matmul/tiled_gemm.h"
#include "rhea/ops/gemm.h"

#include <ATen/ops/full.h>
#include <gtest/gtest.h>

#include <cmath>

namespace rhea::ops::cpu {

inline void on_each_kernel(MatmulFormat format, const std::function<void(const GemmKernel&)>& check) {
  on_each_instruction_set([&] {
    for (const GemmKernel& kernel : gemm_kernels(format)) {
      SCOPED_TRACE(kernel.name);
      check(kernel);
    }
  });
}

inline void run_tiled_gemm(const GemmKernel& kernel, const Matmul& matmul, const at::Tensor& result, bool accumulate = false) {
  GemmOperands operands{view_of(matmul.a), matmul.transposed ? view_of(matmul.b).transposed() : view_of(matmul.b)};
  if (matmul.term.left.defined()) {
    operands.left = view_of(matmul.term.left);
    operands.right = view_of(matmul.term.right);
  }
  MatmulRegion region;
  add_tiled_gemm(region, kernel, {&operands, 1}, view_of(result), accumulate);
  region.run();
}

inline at::Tensor tiled_product(const GemmKernel& kernel, const Matmul& matmul) {
  at::Tensor result = at::full({matmul.a.size(0), matmul.columns()}, NAN);
  run_tiled_gemm(kernel, matmul, result);
  return result;
}

}  // namespace rhea::ops::cpu
