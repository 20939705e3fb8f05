// The entry point of ATen/cuda/jiterator.h, a header that needs a CUDA build of libtorch. It is null with a CPU build.
#pragma once

#include <ATen/core/Tensor.h>
#include <c10/util/SmallVector.h>

#include <string>

namespace at::cuda {

__attribute__((weak)) c10::SmallVector<Tensor> CompileAndLaunchKernel(const std::string& source, const std::string& function,
                                                                      int outputs, const c10::SmallVector<Tensor>& tensors,
                                                                      const c10::SmallVector<Scalar>& scalars,
                                                                      bool returns_by_reference);

}  // namespace at::cuda
