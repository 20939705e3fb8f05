// The hash of cpu/random_bits-inl.h in ATen ops.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea::ops {

// x ^= x >> bits, with the logical shift that ATen has only for unsigned types that lack arithmetic.
inline const at::Tensor& xor_shift(const at::Tensor& x, int bits) {
  return x.bitwise_xor_(x.bitwise_right_shift(bits).bitwise_and_((1 << (32 - bits)) - 1));
}

// Turns int32 indices, to which the key's low half was added, into random bits in place. `key_high` is a tensor or a number.
template <class Key>
const at::Tensor& to_random_bits(const at::Tensor& x, const Key& key_high) {
  xor_shift(x, 17).mul_(static_cast<std::int32_t>(0xED5AD4BBU));
  xor_shift(x, 11).bitwise_xor_(key_high).mul_(static_cast<std::int32_t>(0xAC4C1B51U));
  xor_shift(x, 15).mul_(static_cast<std::int32_t>(0x31848BABU));
  return xor_shift(x, 14);
}

}  // namespace rhea::ops
