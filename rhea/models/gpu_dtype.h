#pragma once

#include "rhea/core/log.h"
#include "rhea/models/model.h"
#include "rhea/ops/device/capabilities.h"

namespace rhea {

// Returns what the precision "auto" means on a GPU: bf16, or below compute capability 8.0 fp16 if the model allows it.
inline at::ScalarType gpu_dtype(const ModelShape& shape, at::Device gpu) {
  if (ops::gpu_count() == 0 || ops::has_fp32_output_matmul(gpu, at::kBFloat16)) {  // `rhea validate` also plans without a GPU
    return at::kBFloat16;
  }
  return shape.overflows_float16 ? at::kFloat : at::kHalf;
}

// Confirms that a GPU is used, and in which precision. Does nothing on a CPU.
inline void log_gpu_dtype(at::Device device, at::ScalarType dtype) {
  if (device.is_cuda()) {
    log_info("computing on {} in {}", device.str(), c10::getDtypeNames(dtype).first);
  }
}

}  // namespace rhea
