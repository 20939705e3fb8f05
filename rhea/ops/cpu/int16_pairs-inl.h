// Primitives of the integer matmuls. In int16, each 32-bit lane holds two neighbors along the inner dimension. Included once per
// instruction set (Highway's scheme); empty for the scalar target.
#if defined(RHEA_OPS_CPU_INT16_PAIRS_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_INT16_PAIRS_INL_H_
#undef RHEA_OPS_CPU_INT16_PAIRS_INL_H_
#else
#define RHEA_OPS_CPU_INT16_PAIRS_INL_H_
#endif

#include "rhea/ops/cpu/blocks-inl.h"
#include "rhea/ops/cpu/instruction_sets.h"

#if HWY_TARGET != HWY_SCALAR
HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using WordLanes = hn::RebindToUnsigned<Lanes>;
using Words = hn::Vec<WordLanes>;
using PairLanes = hn::Repartition<std::int16_t, Lanes>;
using Pairs = hn::Vec<PairLanes>;

HWY_INLINE Pairs broadcast_pair(const std::int16_t* from) {
  std::int32_t pair = 0;
  std::memcpy(&pair, from, sizeof(pair));
  return hn::BitCast(PairLanes(), hn::Set(IntLanes(), pair));
}

// Forces the compiler to compute `v` here, in a register.
template <class V>
HWY_INLINE void materialize([[maybe_unused]] V& v) {
#if HWY_TARGET == HWY_AVX3 || HWY_TARGET == HWY_AVX2
  asm volatile("" : "+v"(v.raw));
#endif
}

inline constexpr bool kHasVnniForm = HWY_TARGET == HWY_AVX3 || HWY_TARGET == HWY_AVX2;

// Tells whether the CPU has VNNI for this target's vectors.
inline bool runs_vnni() {
  return HWY_TARGET == HWY_AVX3 ? has_avx512_vnni() : has_avx_vnni();
}

// `count` vectors that accumulate the dot products of pairs in int32. `vnni` requires runs_vnni().
template <bool vnni, int count>
class PairAccumulators {
 public:
  HWY_INLINE PairAccumulators() {  // NOLINT(*-member-init)
#pragma GCC unroll 32
    for (int i = 0; i < count; ++i) {
      first_[i] = second_[i] = hn::Zero(IntLanes());
    }
  }

  HWY_INLINE void add(int i, Pairs a, Pairs b) {
    auto sum = first_[i];
#if HWY_TARGET == HWY_AVX3
    if constexpr (vnni) {  // Highway has this instruction only in a target that would recompile every kernel
      asm("vpdpwssd %2, %1, %0" : "+v"(sum.raw) : "v"(a.raw), "v"(b.raw));
      first_[i] = sum;
      return;
    }
#elif HWY_TARGET == HWY_AVX2
    if constexpr (vnni) {  // without the prefix, the assembler writes AVX-512's encoding
      asm("%{vex%} vpdpwssd %2, %1, %0" : "+x"(sum.raw) : "x"(a.raw), "x"(b.raw));
      first_[i] = sum;
      return;
    }
#endif
    sum = hn::ReorderWidenMulAccumulate(IntLanes(), a, b, sum, second_[i]);
    materialize(sum);  // GCC would reassociate the additions and spill the products
    first_[i] = sum;
  }

  HWY_INLINE hn::Vec<IntLanes> total(int i) const { return hn::RearrangeToOddPlusEven(first_[i], second_[i]); }

 private:
  hn::Vec<IntLanes> first_[count], second_[count];  // x86 uses only the first
};

// Loads 16 bytes per 128-bit block of the vector, from addresses `step` apart.
HWY_INLINE Words load_blocks(const std::uint8_t* from, [[maybe_unused]] std::int64_t step) {
#if HWY_TARGET == HWY_AVX3
  const auto* block = reinterpret_cast<const __m128i*>(from);
  __m512i all = _mm512_castsi128_si512(_mm_loadu_si128(block));
  all = _mm512_mask_broadcast_i32x4(all, 0x00F0, _mm_loadu_si128(reinterpret_cast<const __m128i*>(from + step)));
  all = _mm512_mask_broadcast_i32x4(all, 0x0F00, _mm_loadu_si128(reinterpret_cast<const __m128i*>(from + 2 * step)));
  return Words{_mm512_mask_broadcast_i32x4(all, 0xF000, _mm_loadu_si128(reinterpret_cast<const __m128i*>(from + 3 * step)))};
#elif HWY_TARGET == HWY_AVX2
  const hn::Full128<std::uint8_t> d;
  return hn::BitCast(WordLanes(), hn::Combine(hn::Full256<std::uint8_t>(), hn::LoadU(d, from + step), hn::LoadU(d, from)));
#else
  static_assert(kLanes == 4);
  return hn::BitCast(WordLanes(), hn::LoadU(hn::Full128<std::uint8_t>(), from));
#endif
}

// Loads four words from each of kLanes rows, `stride` bytes apart: lane r of out[i] is word i of row r.
HWY_INLINE void load_transposed(const std::uint8_t* from, std::int64_t stride, Words* out) {
  const WordLanes d;
  const hn::Repartition<std::uint64_t, WordLanes> wide;
  const Words r0 = load_blocks(from, 4 * stride), r1 = load_blocks(from + stride, 4 * stride);
  const Words r2 = load_blocks(from + 2 * stride, 4 * stride), r3 = load_blocks(from + 3 * stride, 4 * stride);
  const auto low01 = hn::BitCast(wide, hn::InterleaveLower(d, r0, r1)), low23 = hn::BitCast(wide, hn::InterleaveLower(d, r2, r3));
  const auto up01 = hn::BitCast(wide, hn::InterleaveUpper(d, r0, r1)), up23 = hn::BitCast(wide, hn::InterleaveUpper(d, r2, r3));
  out[0] = hn::BitCast(d, hn::InterleaveLower(wide, low01, low23));
  out[1] = hn::BitCast(d, hn::InterleaveUpper(wide, low01, low23));
  out[2] = hn::BitCast(d, hn::InterleaveLower(wide, up01, up23));
  out[3] = hn::BitCast(d, hn::InterleaveUpper(wide, up01, up23));
}

HWY_INLINE Floats reciprocal_or_zero(Floats step) {
  return hn::IfThenElseZero(hn::Gt(step, hn::Set(Lanes(), 1e-37F)), hn::Div(hn::Set(Lanes(), 1.0F), step));
}

// Rounds values that are within int16's range. Highway would spend three more instructions on saturation.
HWY_INLINE hn::Vec<IntLanes> nearest_step(Floats x) {
#if HWY_TARGET == HWY_AVX3
  return {_mm512_maskz_cvtps_epi32(0xFFFF, x.raw)};  // GCC warns of the unmasked form
#elif HWY_TARGET == HWY_AVX2
  return {_mm256_cvtps_epi32(x.raw)};
#else
  return hn::NearestInt(x);
#endif
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
#endif
