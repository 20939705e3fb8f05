#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/pack_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/pack_kernels.h"
#include "rhea/ops/cpu/transpose-inl.h"
// After transpose-inl.h, whose local names it would shadow.
#include "rhea/ops/cpu/int16_pairs-inl.h"

#include <algorithm>
#include <cstring>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Bits = hn::ScalableTag<std::uint32_t>;
using BitsVector = hn::Vec<Bits>;
constexpr std::int64_t kTile = 16;  // of a transposition: a cache line of pairs

// The bf16 nearest to each float, in the upper half of its lane; the lower half is zero.
template <class D>
HWY_INLINE hn::VFromD<D> rounded(D d, hn::VFromD<hn::RebindToFloat<D>> x) {
  const auto bits = hn::BitCast(d, x);
  const auto odd = hn::And(hn::ShiftRight<16>(bits), hn::Set(d, 1));
  const auto nearest = hn::Add(bits, hn::Add(odd, hn::Set(d, 0x7FFF)));
  const auto result = hn::IfThenElse(hn::RebindMask(d, hn::IsNaN(x)), hn::Set(d, 0x7FC00000), nearest);
  return hn::And(result, hn::Set(d, 0xFFFF0000));
}

HWY_INLINE BitsVector upper_halves(Bits d, const float* from) {
  return rounded(d, hn::LoadU(hn::Rebind<float, Bits>(), from));
}
HWY_INLINE BitsVector upper_halves(Bits d, const at::BFloat16* from) {
  const hn::Rebind<std::uint16_t, Bits> narrow;
  return hn::ShiftLeft<16>(hn::PromoteTo(d, hn::LoadU(narrow, reinterpret_cast<const std::uint16_t*>(from))));
}

HWY_INLINE std::uint32_t upper_half(float x) {
  at::BFloat16 narrow{};
  store_float(x, &narrow);
  return static_cast<std::uint32_t>(narrow.x) << 16;
}
HWY_INLINE std::uint32_t upper_half(at::BFloat16 x) {
  return static_cast<std::uint32_t>(x.x) << 16;
}

template <class T>
HWY_INLINE void pairs_of_rows(const T* first, const T* second, std::int64_t n, std::uint32_t* pairs) {
  const Bits d;
  const auto lanes = static_cast<std::int64_t>(hn::Lanes(d));
  const std::int64_t vectorized = n - n % lanes;
  for (std::int64_t i = 0; i < vectorized; i += lanes) {
    hn::StoreU(hn::Or(hn::ShiftRight<16>(upper_halves(d, first + i)), upper_halves(d, second + i)), d, pairs + i);
  }
  for (std::int64_t i = vectorized; i < n; ++i) {
    pairs[i] = (upper_half(first[i]) >> 16) | upper_half(second[i]);
  }
}

template <class T>
void pairs_of_matrix(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, std::uint32_t* pairs) {
  for (std::int64_t row = 0; row < k; row += 2) {
    pairs_of_rows(from + (row * stride), from + ((row + 1) * stride), n, pairs + (row / 2 * n));
  }
}

// Pairs of neighbours. `pairs` has space for kTile.
HWY_INLINE void pair_up(const float* x, std::int64_t count, std::uint32_t* pairs) {
  const Bits d;
  const auto lanes = static_cast<std::int64_t>(hn::Lanes(d));
  std::int64_t i = 0;
  for (; i + lanes <= count; i += lanes) {
    hn::Vec<hn::Rebind<float, Bits>> first, second;
    hn::LoadInterleaved2(hn::Rebind<float, Bits>(), x + 2 * i, first, second);
    hn::StoreU(hn::Or(hn::ShiftRight<16>(rounded(d, first)), rounded(d, second)), d, pairs + i);
  }
  for (; i < count; ++i) {
    pairs[i] = (upper_half(x[2 * i]) >> 16) | upper_half(x[2 * i + 1]);
  }
}
HWY_INLINE void pair_up(const at::BFloat16* x, std::int64_t count, std::uint32_t* pairs) {
  std::memcpy(pairs, x, static_cast<std::size_t>(count) * sizeof(std::uint32_t));
}

// kTile pairs.
HWY_INLINE void pair_up_line(const float* x, std::uint32_t* pairs) {
  const hn::CappedTag<std::uint32_t, kTile> d;
  const hn::RebindToFloat<decltype(d)> d_float;
  for (std::int64_t i = 0; i < kTile; i += static_cast<std::int64_t>(hn::Lanes(d))) {
    hn::VFromD<decltype(d_float)> first, second;
    hn::LoadInterleaved2(d_float, x + 2 * i, first, second);
    hn::Store(hn::Or(hn::ShiftRight<16>(rounded(d, first)), rounded(d, second)), d, pairs + i);
  }
}
HWY_INLINE void pair_up_line(const at::BFloat16* x, std::uint32_t* pairs) {
  std::memcpy(pairs, x, kTile * sizeof(std::uint32_t));
}

// Lines of 32-bit words become columns: line(j, first, count, words) writes `count` words of line j from its word `first` on to
// where a whole vector may be stored aligned.
template <class Line>
HWY_INLINE void transpose_full_tile(const Line& line, std::int64_t first_line, std::int64_t first, std::uint32_t* out,
                                    std::int64_t out_stride) {
  alignas(64) std::uint32_t lines[kTile * kTile];
#pragma GCC unroll 16
  for (std::int64_t j = 0; j < kTile; ++j) {
    line(first_line + j, first, kTile, lines + (j * kTile));
  }
  transpose_tile<kTile>(lines, out, out_stride);
}

// 16 lines are read to their ends, as the processor fetches ahead.
template <class Line>
HWY_INLINE void transpose(const Line& line, std::int64_t num_lines, std::int64_t length, std::uint32_t* out,
                          std::int64_t out_stride) {
  for (std::int64_t first_line = 0; first_line < num_lines; first_line += kTile) {
    const std::int64_t width = std::min(kTile, num_lines - first_line);
    for (std::int64_t first = 0; first < length; first += kTile) {
      const std::int64_t height = std::min(kTile, length - first);
      std::uint32_t* target = out + first * out_stride + first_line;
      if (height == kTile && width == kTile) {
        transpose_full_tile(line, first_line, first, target, out_stride);
        continue;
      }
      alignas(64) std::uint32_t tile[kTile][kTile];
      for (std::int64_t j = 0; j < width; ++j) {
        alignas(64) std::uint32_t words[kTile];
        line(first_line + j, first, height, words);
        for (std::int64_t i = 0; i < height; ++i) {
          tile[i][j] = words[i];
        }
      }
      for (std::int64_t i = 0; i < height; ++i) {
        std::memcpy(target + i * out_stride, tile[i], static_cast<std::size_t>(width) * sizeof(std::uint32_t));
      }
    }
  }
}

// A column's neighbours lie together in memory: pairs first, then columns and pairs change places.
template <class T>
void pairs_of_columns(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, std::uint32_t* pairs) {
  const auto line = [&](std::int64_t column, std::int64_t pair, std::int64_t count, std::uint32_t* words) HWY_ATTR {
    const T* first = from + column * stride + 2 * pair;
    count == kTile ? pair_up_line(first, words) : pair_up(first, count, words);
  };
  transpose(line, n, k / 2, pairs, n);
}

#if HWY_TARGET == HWY_AVX2
// Transposes kTile columns in registers, for a k of whole tiles. Prefetches later columns, which may be too short for the
// hardware to do so.
HWY_INLINE void transpose_in_registers(const float* from, std::int64_t stride, std::int64_t k, float* out,
                                       std::int64_t out_stride) {
  for (std::int64_t first = 0; first < k; first += kTile) {
    for (std::int64_t column = 0; column < kTile; column += kLanes) {
      const float* source = from + column * stride + first;
#pragma GCC unroll 8
      for (std::int64_t i = 0; i < kLanes; ++i) {
        __builtin_prefetch(source + (kTile + i) * stride, 0, 2);
      }
#pragma GCC unroll 4
      for (std::int64_t row = 0; row < kTile; row += 4) {
        Words words[4];
        load_transposed(reinterpret_cast<const std::uint8_t*>(source + row), 4 * stride, words);
#pragma GCC unroll 4
        for (std::int64_t i = 0; i < 4; ++i) {
          hn::StoreU(hn::BitCast(Lanes(), words[i]), Lanes(), out + (first + row + i) * out_stride + column);
        }
      }
    }
  }
}
#endif

void transpose_columns(const float* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out,
                       std::int64_t out_stride) {
#if HWY_TARGET == HWY_AVX2
  for (; k % kTile == 0 && n >= kTile; n -= kTile, from += kTile * stride, out += kTile) {
    transpose_in_registers(from, stride, k, out, out_stride);
  }
#endif
  const auto line = [&](std::int64_t column, std::int64_t first, std::int64_t count, std::uint32_t* words) HWY_ATTR {
    std::memcpy(words, from + column * stride + first, static_cast<std::size_t>(count) * sizeof(float));
  };
  transpose(line, n, k, reinterpret_cast<std::uint32_t*>(out), out_stride);
}
// Pairs of columns are lines of words: each becomes one word of a row.
void transpose_columns(const at::BFloat16* from, std::int64_t stride, std::int64_t k, std::int64_t n, at::BFloat16* out,
                       std::int64_t out_stride) {
  const auto line = [&](std::int64_t pair, std::int64_t first, std::int64_t count, std::uint32_t* words) HWY_ATTR {
    const at::BFloat16* column = from + 2 * pair * stride + first;
    pairs_of_rows(column, column + stride, count, words);
  };
  transpose(line, n / 2, k, reinterpret_cast<std::uint32_t*>(out), out_stride / 2);
}

template <class T>
void rows_to_floats(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out, std::int64_t out_stride) {
  constexpr std::int64_t kRowsAhead = 8;  // the rows are too short for the hardware prefetcher
  const hn::ScalableTag<float> d;
  const auto lanes = static_cast<std::int64_t>(hn::Lanes(d));
  const std::int64_t vectorized = n - (n % lanes);
  for (std::int64_t row = 0; row < k; ++row, from += stride, out += out_stride) {
    for (std::int64_t i = 0; i < vectorized; i += lanes) {
      __builtin_prefetch(from + (kRowsAhead * stride) + i);
      hn::StoreU(load_floats(d, from + i), d, out + i);
    }
    for (std::int64_t i = vectorized; i < n; ++i) {
      out[i] = to_float(from[i]);
    }
  }
}

// Writes 2 * kTile rows of kTile columns. Transposing pairs of bf16 takes half the shuffles that floats would.
HWY_INLINE void tile_to_floats(const at::BFloat16* from, std::int64_t stride, float* out, std::int64_t out_stride) {
  const hn::CappedTag<std::uint32_t, kTile> d;
  const hn::RebindToFloat<decltype(d)> d_float;
  const auto line = [&](std::int64_t column, std::int64_t /*first*/, std::int64_t /*count*/, std::uint32_t* words)
                        HWY_ATTR { pair_up_line(from + (column * stride), words); };
  alignas(64) std::uint32_t pairs[kTile * kTile];
  transpose_full_tile(line, 0, 0, pairs, kTile);
#pragma GCC unroll 16
  for (std::int64_t pair = 0; pair < kTile; ++pair, out += 2 * out_stride) {
    for (std::int64_t i = 0; i < kTile; i += static_cast<std::int64_t>(hn::Lanes(d))) {
      const auto words = hn::Load(d, pairs + (pair * kTile) + i);
      hn::StoreU(hn::BitCast(d_float, hn::ShiftLeft<16>(words)), d_float, out + i);
      hn::StoreU(hn::BitCast(d_float, hn::And(words, hn::Set(d, 0xFFFF0000))), d_float, out + out_stride + i);
    }
  }
}

void columns_to_floats(const at::BFloat16* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out,
                       std::int64_t out_stride) {
  const std::int64_t tiled_rows = k - (k % (2 * kTile));
  const std::int64_t tiled_columns = n - (n % kTile);
  for (std::int64_t row = 0; row < tiled_rows; row += 2 * kTile) {
    for (std::int64_t column = 0; column < tiled_columns; column += kTile) {
      tile_to_floats(from + (column * stride) + row, stride, out + (row * out_stride) + column, out_stride);
    }
  }
  for (std::int64_t column = 0; column < n; ++column) {
    for (std::int64_t row = column < tiled_columns ? tiled_rows : 0; row < k; ++row) {
      out[(row * out_stride) + column] = to_float(from[(column * stride) + row]);
    }
  }
}

template <class T>
constexpr PackKernels<T> kPackKernels = {.pairs_of_rows = pairs_of_matrix<T>,
                                         .pairs_of_columns = pairs_of_columns<T>,
                                         .transpose_columns = transpose_columns,
                                         .floats_of_rows = rows_to_floats<T>};
const PackKernels<float>& pack_kernels_of_floats() {
  return kPackKernels<float>;
}
const PackKernels<at::BFloat16>& pack_kernels_of_bfloat16s() {
  return kPackKernels<at::BFloat16>;
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(pack_kernels_of_floats);
HWY_EXPORT(pack_kernels_of_bfloat16s);
HWY_EXPORT(columns_to_floats);

void widen_columns(const at::BFloat16* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out,
                   std::int64_t out_stride) {
  HWY_DYNAMIC_DISPATCH(columns_to_floats)(from, stride, k, n, out, out_stride);
}

template <>
const PackKernels<float>& pack_kernels() {
  return HWY_DYNAMIC_DISPATCH(pack_kernels_of_floats)();
}
template <>
const PackKernels<at::BFloat16>& pack_kernels() {
  return HWY_DYNAMIC_DISPATCH(pack_kernels_of_bfloat16s)();
}

}  // namespace rhea::ops::cpu
#endif
