// The numbers of a frozen weight as vectors of floats: plain ones, and those in ggml's blocks. Included once per instruction set
// (Highway's scheme).
#if defined(RHEA_OPS_CPU_BLOCKS_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_BLOCKS_INL_H_
#undef RHEA_OPS_CPU_BLOCKS_INL_H_
#else
#define RHEA_OPS_CPU_BLOCKS_INL_H_
#endif

#include "rhea/core/ggml_type.h"
#include "rhea/ops/cpu/convert-inl.h"

#include <hwy/cache_control.h>
#include <hwy/highway.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <limits>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Lanes = hn::ScalableTag<float>;
using Floats = hn::Vec<Lanes>;
using IntLanes = hn::RebindToSigned<Lanes>;

// All types are unpacked 32 numbers at a time: what shares a scale in the smallest blocks.
constexpr std::int64_t kGroup = 32;
constexpr std::int64_t kLanes = hn::MaxLanes(Lanes());
constexpr int kVectors = kGroup / kLanes;
struct Group {
  // An implicit constructor would lack the target's attributes, so on Arm it could not inline the vectors' constructor.
  HWY_INLINE Group() {}  // NOLINT(*-use-equals-default,*-member-init)
  Floats vectors[kVectors];
};

template <GgmlType type>
constexpr bool is_plain = ggml_block(type).elements == 1;

// Rows are short and several are read side by side, so the processor does not prefetch the next ones by itself. While the kernels
// go through some rows, they ask for as many bytes of those behind them.
template <std::int64_t bytes>
HWY_INLINE void prefetch(const std::uint8_t* from) {
  constexpr std::int64_t kCacheLine = 64;
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < bytes; i += kCacheLine) {
    hwy::Prefetch(from + i);
  }
}

// Without F16C, Highway reads an infinity or a NaN as a number above fp16's largest. This restores their exponent.
template <class D, class Halves>
HWY_INLINE hn::Vec<D> promote_halves(D d, Halves halves) {
  const hn::Vec<D> values = hn::PromoteTo(d, halves);
#if HWY_ARCH_X86 && HWY_TARGET > HWY_AVX2
  constexpr float kLargest = 65504;
  const hn::Vec<D> infinity = hn::Set(d, std::numeric_limits<float>::infinity());
  return hn::IfThenElse(hn::Gt(hn::Abs(values), hn::Set(d, kLargest)), hn::Or(values, infinity), values);
#else
  return values;
#endif
}

// An fp16 number.
HWY_INLINE float half_at(const std::uint8_t* from) {
  const hn::CappedTag<float, 4> d;
  std::uint16_t bits = 0;
  std::memcpy(&bits, from, sizeof(bits));
  const auto all = hn::Set(hn::Rebind<std::uint16_t, decltype(d)>(), bits);
  return hn::GetLane(promote_halves(d, hn::BitCast(hn::Rebind<hwy::float16_t, decltype(d)>(), all)));
}

// The integers in a group of 32, in the order of the numbers that they stand for.
using Integer = hn::CappedTag<std::int16_t, 16>;
using Integers = hn::Vec<Integer>;
constexpr std::int64_t kIntegers = hn::MaxLanes(Integer());
constexpr int kIntegerVectors = kGroup / kIntegers;

// The 32 numbers are q * scale + offset. In Q6_K, each half has a factor of its own as well: q * (scale * factor).
struct Scales {
  float scale, offset;
};
struct ScaledGroup {
  HWY_INLINE ScaledGroup() {}  // NOLINT(*-use-equals-default,*-member-init): see Group
  Integers q[kIntegerVectors];
  Scales scales;
  std::int8_t factors[2];
};

template <GgmlType type>
constexpr bool has_offset =
    type == GgmlType::kQ4_1 || type == GgmlType::kQ5_1 || type == GgmlType::kQ4_K || type == GgmlType::kQ5_K;

// Two fp16 numbers, at the beginning of a block: 8 bytes are read.
HWY_INLINE Scales scales_at(const std::uint8_t* from) {
#if HWY_TARGET == HWY_SCALAR
  return {half_at(from), half_at(from + sizeof(std::uint16_t))};
#else
  const hn::FixedTag<float, 4> d;
  const auto halves = hn::LoadU(hn::Rebind<hwy::float16_t, decltype(d)>(), reinterpret_cast<const hwy::float16_t*>(from));
  const auto both = promote_halves(d, halves);
  return {hn::GetLane(both), hn::GetLane(hn::DupOdd(both))};
#endif
}

HWY_INLINE Integers load_bytes(const std::uint8_t* from) {
  return hn::PromoteTo(Integer(), hn::LoadU(hn::Rebind<std::uint8_t, Integer>(), from));
}

HWY_INLINE Integers low_bits(Integers x, int count) {
  return hn::And(x, hn::Set(Integer(), static_cast<std::int16_t>((1 << count) - 1)));
}

// Products of scales and integers are exact in fp32, so a fused sum has ggml's bits.
template <GgmlType type>
HWY_INLINE Group numbers_of(const ScaledGroup& scaled) {
  const Lanes d;
  const Floats offset = hn::Set(d, scaled.scales.offset);
  alignas(64) std::int16_t q[kGroup];
#pragma GCC unroll 4
  for (int v = 0; v < kIntegerVectors; ++v) {
    hn::Store(scaled.q[v], Integer(), q + v * kIntegers);
  }
  Group group;
#pragma GCC unroll 8
  for (int v = 0; v < kVectors; ++v) {
    const Floats own = hn::ConvertTo(d, hn::PromoteTo(IntLanes(), hn::Load(hn::Rebind<std::int16_t, Lanes>(), q + v * kLanes)));
    const float factor = type == GgmlType::kQ6_K ? scaled.factors[v * kLanes / 16] : 1;
    const Floats scale = hn::Set(d, scaled.scales.scale * factor);
    group.vectors[v] = has_offset<type> ? hn::MulAdd(own, scale, offset) : hn::Mul(own, scale);
  }
  return group;
}

// Four bits each: the lower halves of 16 bytes, then the upper ones.
HWY_INLINE void load_halves(const std::uint8_t* from, Integers (&q)[kIntegerVectors]) {
#pragma GCC unroll 4
  for (int v = 0; v < kIntegerVectors / 2; ++v) {
    const Integers bytes = load_bytes(from + v * kIntegers);
    q[v] = low_bits(bytes, 4);
    q[v + kIntegerVectors / 2] = hn::ShiftRight<4>(bytes);
  }
}

// The fifth bits, one after the other in 32 bits.
HWY_INLINE void add_fifth_bits(const std::uint8_t* from, Integers (&q)[kIntegerVectors]) {
  const Integer d;
  const Integers own = hn::Shl(hn::Set(d, 1), hn::Iota(d, 0));
  std::uint32_t bits = 0;
  std::memcpy(&bits, from, sizeof(bits));
#pragma GCC unroll 4
  for (int v = 0; v < kIntegerVectors; ++v) {
    const Integers part = hn::Set(d, static_cast<std::int16_t>(bits >> (v * kIntegers)));
    q[v] = hn::Or(q[v], hn::IfThenElseZero(hn::TestBit(part, own), hn::Set(d, 16)));
  }
}

// Q4_K and Q5_K have eight scales and offsets of six bits in twelve bytes; their upper two bits are where there was space.
struct SixBits {
  std::uint8_t scale, offset;
};
HWY_INLINE SixBits scale_and_offset(const std::uint8_t* packed, std::int64_t i) {
  if (i < 4) {
    return {static_cast<std::uint8_t>(packed[i] & 63), static_cast<std::uint8_t>(packed[i + 4] & 63)};
  }
  return {static_cast<std::uint8_t>((packed[i + 4] & 15) | (packed[i - 4] >> 6 << 4)),
          static_cast<std::uint8_t>((packed[i + 4] >> 4) | (packed[i] >> 6 << 4))};
}

// Group i of a block of 256: 128 bytes with the lower four bits, 64 with the upper two, 16 scales of 16 numbers each, and the
// scale of those.
HWY_INLINE ScaledGroup unpack_q6_k(const std::uint8_t* block, std::int64_t i) {
  const Integer d;
  const std::uint8_t *lower = block + i / 4 * 64 + i % 2 * 32, *upper = block + 128 + i / 4 * 32;
  const int lower_shift = i % 4 < 2 ? 0 : 4, upper_shift = static_cast<int>(i % 4) * 2;
  ScaledGroup group;
#pragma GCC unroll 4
  for (int v = 0; v < kIntegerVectors; ++v) {
    const Integers low = low_bits(hn::ShiftRightSame(load_bytes(lower + v * kIntegers), lower_shift), 4);
    const Integers high = low_bits(hn::ShiftRightSame(load_bytes(upper + v * kIntegers), upper_shift), 2);
    group.q[v] = hn::Sub(hn::Or(low, hn::ShiftLeft<4>(high)), hn::Set(d, 32));
  }
  group.scales = {half_at(block + 208), 0};
  std::copy_n(reinterpret_cast<const std::int8_t*>(block + 192 + 2 * i), 2, group.factors);
  return group;
}

// Group i of a block of 256 of Q4_K or Q5_K.
template <GgmlType type>
HWY_INLINE ScaledGroup unpack_k_group(const std::uint8_t* block, std::int64_t i) {
  constexpr std::int64_t kPackedScales = 12;
  const std::uint8_t *fifth = block + 4 + kPackedScales, *four = fifth + (type == GgmlType::kQ5_K ? 32 : 0) + i / 2 * 32;
  ScaledGroup group;
#pragma GCC unroll 4
  for (int v = 0; v < kIntegerVectors; ++v) {
    group.q[v] = low_bits(hn::ShiftRightSame(load_bytes(four + v * kIntegers), static_cast<int>(i % 2) * 4), 4);
    if constexpr (type == GgmlType::kQ5_K) {
      const Integers bit = low_bits(hn::ShiftRightSame(load_bytes(fifth + v * kIntegers), static_cast<int>(i)), 1);
      group.q[v] = hn::Or(group.q[v], hn::ShiftLeft<4>(bit));
    }
  }
  const SixBits own = scale_and_offset(block + 4, i);
  const Scales all = scales_at(block);
  group.scales = {all.scale * static_cast<float>(own.scale), -all.offset * static_cast<float>(own.offset)};
  return group;
}

template <GgmlType type>
HWY_INLINE ScaledGroup unpack_small_block(const std::uint8_t* block) {
  const Integer d;
  ScaledGroup group;
  group.scales = has_offset<type> ? scales_at(block) : Scales{half_at(block), 0};
  if constexpr (type == GgmlType::kQ8_0) {
#pragma GCC unroll 4
    for (int v = 0; v < kIntegerVectors; ++v) {
      const auto* from = reinterpret_cast<const std::int8_t*>(block + 2 + v * kIntegers);
      group.q[v] = hn::PromoteTo(d, hn::LoadU(hn::Rebind<std::int8_t, Integer>(), from));
    }
    return group;
  }
  constexpr bool kHasFifthBits = type == GgmlType::kQ5_0 || type == GgmlType::kQ5_1;
  const std::uint8_t* bits = block + (has_offset<type> ? 4 : 2);
  load_halves(bits + (kHasFifthBits ? 4 : 0), group.q);
  if constexpr (kHasFifthBits) {
    add_fifth_bits(bits, group.q);
  }
  if constexpr (!has_offset<type>) {
#pragma GCC unroll 4
    for (int v = 0; v < kIntegerVectors; ++v) {
      group.q[v] = hn::Sub(group.q[v], hn::Set(d, kHasFifthBits ? 16 : 8));
    }
  }
  return group;
}

// MXFP4: a byte with the exponent of the scale, then the codes of 32 E2M1 numbers in the order of Q4_0. These are twice their
// values, so the scale is 2^(exponent - 128).
alignas(16) inline constexpr std::int8_t kDoubledE2m1[16] = {0, 1, 2, 3, 4, 6, 8, 12, 0, -1, -2, -3, -4, -6, -8, -12};

HWY_INLINE Integers decode_e2m1(Integers codes) {
#if HWY_TARGET == HWY_SCALAR
  return hn::Set(Integer(), kDoubledE2m1[hn::GetLane(codes)]);
#else
  const auto table = hn::LoadDup128(hn::Repartition<std::int8_t, Integer>(), kDoubledE2m1);
  return hn::ShiftRight<8>(hn::TableLookupBytes(table, hn::ShiftLeft<8>(codes)));  // which extends the sign
#endif
}

HWY_INLINE ScaledGroup unpack_mxfp4(const std::uint8_t* block) {
  const std::uint32_t exponent = block[0];
  const std::uint32_t bits = exponent < 2 ? (exponent + 1) << 21 : (exponent - 1) << 23;  // the first two are subnormal
  ScaledGroup group;
  group.scales = {std::bit_cast<float>(bits), 0};
  load_halves(block + 1, group.q);
#pragma GCC unroll 4
  for (Integers& q : group.q) {
    q = decode_e2m1(q);
  }
  return group;
}

// Loads one vector of a plain row, from `column` on.
template <GgmlType type>
HWY_INLINE Floats load_plain(const std::uint8_t* row, std::int64_t column) {
  if constexpr (type == GgmlType::kF32) {
    return load_floats(Lanes(), reinterpret_cast<const float*>(row) + column);
  } else if constexpr (type == GgmlType::kBF16) {
    return load_floats(Lanes(), reinterpret_cast<const at::BFloat16*>(row) + column);
  } else {
    const hn::Rebind<hwy::float16_t, Lanes> d;
    return promote_halves(Lanes(), hn::LoadU(d, reinterpret_cast<const hwy::float16_t*>(row) + column));
  }
}

template <GgmlType type>
HWY_INLINE Group load_plain_group(const std::uint8_t* from) {
  Group group;
#pragma GCC unroll 8
  for (int v = 0; v < kVectors; ++v) {
    group.vectors[v] = load_plain<type>(from, v * kLanes);
  }
  return group;
}

// Numbers [32 i, 32 i + 32) of the row that begins at `row`, of a quantised type.
template <GgmlType type>
HWY_INLINE ScaledGroup unpack_scaled_group(const std::uint8_t* row, std::int64_t i) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  constexpr std::int64_t kGroups = kBlock.elements / kGroup;  // in a block
  if constexpr (type == GgmlType::kMXFP4) {
    return unpack_mxfp4(row + i * kBlock.bytes);
  } else if constexpr (kGroups == 1) {
    return unpack_small_block<type>(row + i * kBlock.bytes);
  } else if constexpr (type == GgmlType::kQ6_K) {
    return unpack_q6_k(row + i / kGroups * kBlock.bytes, i % kGroups);
  } else {
    return unpack_k_group<type>(row + i / kGroups * kBlock.bytes, i % kGroups);
  }
}

// The same of any type.
template <GgmlType type>
HWY_INLINE Group unpack_group(const std::uint8_t* row, std::int64_t i) {
  if constexpr (is_plain<type>) {
    return load_plain_group<type>(row + i * kGroup * ggml_block(type).bytes);
  } else {
    return numbers_of<type>(unpack_scaled_group<type>(row, i));
  }
}

// The same where a row of plain numbers ends after `count` of them: zeros follow.
template <GgmlType type>
HWY_INLINE Group unpack_last_group(const std::uint8_t* row, std::int64_t i, std::int64_t count) {
  static_assert(is_plain<type>);
  constexpr std::int64_t kBytes = ggml_block(type).bytes;
  if constexpr (type == GgmlType::kF32 && !HWY_MEM_OPS_MIGHT_FAULT) {  // all of a LoRA adapter's short rows
    Group group;
#pragma GCC unroll 8
    for (int v = 0; v < kVectors; ++v) {
      const auto inside = hn::FirstN(Lanes(), static_cast<std::size_t>(std::max<std::int64_t>(0, count - v * kLanes)));
      group.vectors[v] = hn::MaskedLoad(inside, Lanes(), reinterpret_cast<const float*>(row) + i * kGroup + v * kLanes);
    }
    return group;
  }
  std::uint8_t padded[kGroup * kBytes] = {};
  std::memcpy(padded, row + i * kGroup * kBytes, static_cast<std::size_t>(count * kBytes));
  return load_plain_group<type>(padded);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
