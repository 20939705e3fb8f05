#include "rhea/ops/device/fusions/fusion.h"

#include "rhea/core/log.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/fusions/jiterator.h"

namespace rhea::ops {

Difference check_fusion(const Fusion& fusion, const at::TensorOptions& options) {
  const at::Tensor found = fusion.run_example(options, /*is_fused=*/true);
  const at::Tensor expected = fusion.run_example(options.device(at::kCPU), /*is_fused=*/false);
  return {.tensor = "the result", .error = relative_difference(found, expected), .tolerance = fusion.tolerance};
}

bool can_fuse(const Fusion& fusion, const at::TensorOptions& options) {
  if (!options.device().is_cuda() || options.dtype() == at::kDouble) {
    return false;
  }
  const at::ScalarType dtype = options.dtype().toScalarType();
  const auto check = [&] { TORCH_CHECK(check_fusion(fusion, options).is_tolerable(), "its result differs from the CPU's"); };
  const auto warn = [&](const std::string& reason) {
    log_warning("fused {} failed the self-check in {}: {}. Using slower ATen ops instead", fusion.name,
                c10::getDtypeNames(dtype).first, reason);
  };
  return passes_trial({.kernel = fusion.name, .gpu = options.device().index(), .dtype = dtype}, check, warn);
}

std::vector<at::Tensor> launch_fused(const char* source, const char* function, int outputs, at::TensorList tensors,
                                     at::ArrayRef<at::Scalar> scalars) {
  TORCH_CHECK(at::cuda::CompileAndLaunchKernel != nullptr, "this libtorch has no jiterator");
  const auto results =
      at::cuda::CompileAndLaunchKernel(source, function, outputs, c10::SmallVector<at::Tensor>(tensors.begin(), tensors.end()),
                                       c10::SmallVector<at::Scalar>(scalars.begin(), scalars.end()), outputs > 1);
  return {results.begin(), results.end()};
}

}  // namespace rhea::ops
