// Compiled by NVRTC: see fusion.h.

union FloatBits {
  float value;
  unsigned bits;
};

inline float float_of_bits(unsigned bits) {
  FloatBits both;
  both.bits = bits;
  return both.value;
}

inline unsigned bits_of_float(float value) {
  FloatBits both;
  both.value = value;
  return both.bits;
}

// Rounds to the nearest even.
inline unsigned drop_low_bits(unsigned bits, int count) {
  return (bits + (1U << (count - 1)) - 1 + ((bits >> count) & 1)) >> count;
}

inline unsigned round_to_16_bits(float value, bool is_half) {
  const unsigned bits = bits_of_float(value);
  const unsigned magnitude = bits & 0x7FFFFFFFU;
  if (magnitude > 0x7F800000U) {
    return 0x7FFFU;  // NaN in both formats
  }
  if (!is_half) {
    return drop_low_bits(bits, 16);
  }
  const unsigned sign = (bits >> 16) & 0x8000U;
  if (magnitude >= 0x47800000U) {
    return sign | 0x7C00U;
  }
  if (magnitude < 0x38800000U) {  // subnormal: the last bit of 0.5F is worth as much as that of the result
    return sign | (bits_of_float(float_of_bits(magnitude) + 0.5F) & 0xFFFFU);
  }
  return sign | drop_low_bits(magnitude - 0x38000000U, 13);
}

// Returns twice the value of an E2M1 number.
inline int doubled_e2m1(int code) {
  const int magnitude = (0xC8643210U >> (4 * (code & 7))) & 15;
  return code < 8 ? magnitude : -magnitude;
}

// Returns the bits of two neighboring values: of 16-bit values if T is int, of fp32 values if it is long long. The arguments are
// those of BlockLayout in dequantize.cpp; `scale` and `offset` are the bits of floats.
template <typename T>
T dequantize_pair(T low, T low_shift, T high, T high_shift, T scale, T offset, int low_mask, int high_mask, int high_gap,
                  int zero, bool has_offset, bool is_e2m1, bool is_half) {
  const float factor = float_of_bits(static_cast<unsigned>(scale));
  const float added = has_offset ? float_of_bits(static_cast<unsigned>(offset)) : 0.0F;
  unsigned long long pair = 0;
  for (int i = 0; i < 2; ++i) {
    const int low_bits = ((static_cast<int>(low) >> (low_shift + 8 * i)) ^ 128) & low_mask;
    const int high_bits = (static_cast<int>(high) >> (high_shift + high_gap * i)) & high_mask;
    const int integer = is_e2m1 ? doubled_e2m1(low_bits) : low_bits + 16 * high_bits - zero;
    const float value = static_cast<float>(integer) * factor + added;
    const unsigned long long bits = sizeof(T) == 8 ? bits_of_float(value) : round_to_16_bits(value, is_half);
    pair |= bits << (4 * sizeof(T) * i);
  }
  return static_cast<T>(pair);
}
