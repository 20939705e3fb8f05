// Unbiased rounding of fp32 values to fewer bits.
#pragma once

#include "rhea/ops/device/random_bits.h"

#include <bit>

namespace rhea::ops {

// Rounds fp32 values in place, by the low 16 bits of the int32 `noise`.
inline void round_to_bfloat16(const at::Tensor& values, const at::Tensor& noise) {
  values.view(at::kInt).add_(noise.bitwise_and(0xFFFF)).bitwise_and_(~0xFFFF);
}

// Returns the noise with which a value is rounded: to_random_bits() of its own bits. So the result is the same in any sharding.
inline std::uint32_t rounding_noise(float value) {
  auto x = std::bit_cast<std::uint32_t>(value);
  x = (x ^ (x >> 17U)) * 0xED5AD4BBU;
  x = (x ^ (x >> 11U)) * 0xAC4C1B51U;
  x = (x ^ (x >> 15U)) * 0x31848BABU;
  return x ^ (x >> 14U);
}

// Returns that as a number in [0, 1).
inline float rounding_offset(float value) {
  return static_cast<float>(rounding_noise(value) >> 8U) * 0x1p-24F;
}

// Does to.copy_(from), but rounds fp32 to 16 bits stochastically: rounding to nearest would undo a fine-tune's small updates of a
// 16-bit base. Values that the type holds stay as they are.
void copy_weights(const at::Tensor& to, const at::Tensor& from);

// Returns values.to(dtype), rounded in that way.
at::Tensor rounded_weights(const at::Tensor& values, at::ScalarType dtype);

}  // namespace rhea::ops
