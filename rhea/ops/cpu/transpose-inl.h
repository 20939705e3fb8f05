// Transposes a tile of 32-bit words. Included once per instruction set (Highway's scheme).
#if defined(RHEA_OPS_CPU_TRANSPOSE_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_TRANSPOSE_INL_H_
#undef RHEA_OPS_CPU_TRANSPOSE_INL_H_
#else
#define RHEA_OPS_CPU_TRANSPOSE_INL_H_
#endif

#include <hwy/highway.h>

#include <cstdint>
#include <cstring>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
namespace hn = hwy::HWY_NAMESPACE;

inline constexpr int kTransposedRows = 16;

// to[j * to_stride + i] = from[i * kColumns + j], for 16 rows i.
#if HWY_ARCH_X86_64 && HWY_TARGET == HWY_AVX3
// Each round interleaves the two halves of the tile, which rotates the bits of a word's index by one.
template <int kColumns, class Word>
HWY_INLINE void transpose_tile(const Word* HWY_RESTRICT from, Word* HWY_RESTRICT to, std::int64_t to_stride) {
  const __m512i lower = _mm512_setr_epi32(0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
  const __m512i upper = _mm512_add_epi32(lower, _mm512_set1_epi32(8));
  __m512i vectors[2][kColumns];
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kColumns; ++i) {
    vectors[0][i] = _mm512_loadu_si512(from + (i * kTransposedRows));
  }
#pragma GCC unroll 4
  for (int round = 0; round < 4; ++round) {
    const __m512i* in = vectors[round % 2];
    __m512i* out = vectors[1 - (round % 2)];
#pragma GCC unroll 8
    for (std::int64_t i = 0; i < kColumns / 2; ++i) {
      out[2 * i] = _mm512_permutex2var_epi32(in[i], lower, in[i + (kColumns / 2)]);
      out[(2 * i) + 1] = _mm512_permutex2var_epi32(in[i], upper, in[i + (kColumns / 2)]);
    }
  }
#pragma GCC unroll 16
  for (std::int64_t j = 0; j < kColumns; ++j) {
    _mm512_storeu_si512(to + (j * to_stride), vectors[0][j]);
  }
}
#else
// Four rows are interleaved at a time, and each row of the result is assembled from four pieces.
template <int kColumns, class Word>
HWY_INLINE void transpose_tile(const Word* HWY_RESTRICT from, Word* HWY_RESTRICT to, std::int64_t to_stride) {
  constexpr std::int64_t kGroup = 4;
  const hn::CappedTag<Word, kColumns> d;
  const auto lanes = static_cast<std::int64_t>(hn::Lanes(d));
  alignas(64) Word groups[kTransposedRows / kGroup][kColumns * kGroup];
  for (std::int64_t group = 0; group < kTransposedRows / kGroup; ++group) {
    const auto* rows = reinterpret_cast<const Word(*)[kColumns]>(from) + (group * kGroup);
    for (std::int64_t j = 0; j < kColumns; j += lanes) {
      hn::StoreInterleaved4(hn::LoadU(d, rows[0] + j), hn::LoadU(d, rows[1] + j), hn::LoadU(d, rows[2] + j),
                            hn::LoadU(d, rows[3] + j), d, groups[group] + (kGroup * j));
    }
  }
  for (std::int64_t j = 0; j < kColumns; ++j) {
    for (std::int64_t group = 0; group < kTransposedRows / kGroup; ++group) {
      std::memcpy(to + (j * to_stride) + (group * kGroup), groups[group] + (j * kGroup), kGroup * sizeof(Word));
    }
  }
}
#endif

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
