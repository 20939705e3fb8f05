// The layout of a weight's chunk in the int16 GEMM: [blocks, panels, pairs, kPanel, 2]. Included once per instruction set
// (Highway's scheme); empty for the scalar target.
#if defined(RHEA_OPS_CPU_INT16_CHUNK_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_INT16_CHUNK_INL_H_
#undef RHEA_OPS_CPU_INT16_CHUNK_INL_H_
#else
#define RHEA_OPS_CPU_INT16_CHUNK_INL_H_
#endif

#include "rhea/ops/cpu/int16_pairs-inl.h"

#include <algorithm>

#if HWY_TARGET != HWY_SCALAR
HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

constexpr std::int64_t kPanel = 2 * kLanes;
constexpr std::int64_t kChunk = Int16Kernels::kChunkColumns;
constexpr std::int64_t kMaxDepth = InnerRange::kMaxDepth;

// Rounds values that are within int16's range. Highway would spend three more instructions on saturation.
HWY_INLINE hn::Vec<IntLanes> nearest_step(Floats x) {
#if HWY_TARGET == HWY_AVX2
  return {_mm256_cvtps_epi32(x.raw)};
#else
  return hn::NearestInt(x);
#endif
}

HWY_INLINE Pairs as_pairs(hn::Vec<IntLanes> first, hn::Vec<IntLanes> second) {
  return hn::BitCast(PairLanes(), hn::Or(hn::And(first, hn::Set(IntLanes(), 0xFFFF)), hn::ShiftLeft<16>(second)));
}

HWY_INLINE std::int64_t values_in_block(const InnerRange& range, std::int64_t block) {
  return std::clamp<std::int64_t>(range.size - (block * range.depth), 0, range.depth);
}

// Returns where the first pair of a column's block is stored. Its next pairs follow 2 * kPanel apart.
HWY_INLINE std::int16_t* column_start(Int16Operand chunk, const InnerRange& range, std::int64_t column, std::int64_t block) {
  return chunk.steps + (((block * (kChunk / kPanel)) + (column / kPanel)) * range.depth * kPanel) + (column % kPanel * 2);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
#endif
