// One AdamW update of a matrix whose weights are bf16, whose moments are 8-bit, or both. The arithmetic is fp32.
//
// 8-bit moments have one fp32 scale for each block of kMomentBlock elements of a row:
//
//   first moment    scale * c * |c|   c is int8
//   second moment   scale * c^4       c is uint8, and at least 1, so that no update divides by nearly zero
//
// All that is stored in fewer bits is rounded stochastically, so that changes below the last place are kept on average. The
// random bits depend on the key and on the element's index in the unsharded matrix alone.
#pragma once

#include <cstdint>

namespace at {
class Tensor;
}

namespace rhea::ops {

inline constexpr std::int64_t kMomentBlock = 64;
inline constexpr float kLargestFirstCode = 127;
inline constexpr float kLargestSecondCode = 255;
inline constexpr float kLeastMomentRange = 1e-13F;  // of a first moment or a root: keeps the scales normal numbers

// Element (row, column) of a shard is element first + row * row_stride + column of the full tensor.
struct ElementIndex {
  std::int64_t first = 0;
  std::int64_t row_stride = 0;
};

struct AdamWStep {
  float beta1 = 0;
  float beta2 = 0;
  float first_gain = 0;   // 1 - beta1
  float second_gain = 0;  // 1 - beta2
  float eps = 0;
  float shrink = 1;           // 1 - lr * weight_decay
  float step_size = 0;        // lr over the first moment's bias correction
  float root_correction = 1;  // 1 over the root of the second moment's
  std::uint64_t key = 0;
  ElementIndex index = {};
};

// All are contiguous, and rows are their last dimension. The gradient has the weight's dtype. Undefined scales: fp32 moments.
struct AdamWTensors {
  const at::Tensor& weight;
  const at::Tensor& gradient;
  const at::Tensor& first;
  const at::Tensor& second;
  const at::Tensor& first_scales;
  const at::Tensor& second_scales;
};

// A GPU works on so many elements at a time, and needs about so many bytes for each.
inline constexpr std::int64_t kAdamWChunkElements = std::int64_t{1} << 23;
inline constexpr std::int64_t kAdamWChunkBytesPerElement = 32;

// On a CPU it is one fused pass, whose result is the same for any instruction set and number of threads.
void adamw_step(const AdamWTensors& tensors, const AdamWStep& step);

// The same in ATen ops, on any device.
void adamw_step_by_aten(const AdamWTensors& tensors, const AdamWStep& step);

}  // namespace rhea::ops
