// bf16 as the instructions treat it: denormal numbers count as zero.
#pragma once

#include <bit>
#include <cstdint>

namespace other_cpu {

inline constexpr std::uint32_t kSignBit = 0x80000000;
inline constexpr std::uint32_t kExponentBits = 0x7f800000;

inline std::uint32_t flush_denormal(std::uint32_t bits) {
  return (bits & kExponentBits) == 0 ? bits & kSignBit : bits;
}

// These return one number of a pair.
inline float low_half(std::uint32_t pair) {
  return std::bit_cast<float>(flush_denormal(pair << 16));
}

inline float high_half(std::uint32_t pair) {
  return low_half(pair >> 16);
}

// Rounds the bits of a float to the nearest even bf16.
inline std::uint16_t round_to_bfloat16(std::uint32_t bits) {
  constexpr std::uint32_t kQuietNan = 0x40;
  if ((bits & ~kSignBit) > kExponentBits) {
    return (bits >> 16) | kQuietNan;
  }
  return (flush_denormal(bits) + 0x7fff + ((bits >> 16) & 1)) >> 16;
}

}  // namespace other_cpu
