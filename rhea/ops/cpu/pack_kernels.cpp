#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/pack_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/int16_pairs-inl.h"
#include "rhea/ops/cpu/pack_kernels.h"

#include <cstring>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Bits = hn::RebindToUnsigned<Lanes>;

// Returns words with `first` in their lower half and `second` in their upper half, in bf16. T is the type that they came from.
template <class T>
HWY_INLINE hn::Vec<Bits> paired(Floats first, Floats second) {
  if constexpr (sizeof(T) == sizeof(float)) {
    return hn::Or(bfloat16_bits(Lanes(), first), hn::ShiftLeft<16>(bfloat16_bits(Lanes(), second)));
  }
  return hn::Or(hn::ShiftRight<16>(hn::BitCast(Bits(), first)), hn::BitCast(Bits(), second));
}

template <class T>
HWY_INLINE std::uint32_t pair_of(T first, T second) {
  at::BFloat16 both[2];
  store_float(to_float(first), both);
  store_float(to_float(second), both + 1);
  return both[0].x | (static_cast<std::uint32_t>(both[1].x) << 16);
}

template <class T>
void pairs_of_rows(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, std::uint32_t* pairs,
                   std::int64_t out_stride) {
  for (std::int64_t row = 0; row < k; row += 2, from += 2 * stride, pairs += out_stride) {
    std::int64_t i = 0;
    for (; i + kLanes <= n; i += kLanes) {
      hn::StoreU(paired<T>(load_floats(Lanes(), from + i), load_floats(Lanes(), from + stride + i)), Bits(), pairs + i);
    }
    for (; i < n; ++i) {
      pairs[i] = pair_of(from[i], from[stride + i]);
    }
  }
}

template <class T>
void floats_of_rows(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out, std::int64_t out_stride) {
  constexpr std::int64_t kRowsAhead = 8;  // the rows are too short for the hardware prefetcher
  for (std::int64_t row = 0; row < k; ++row, from += stride, out += out_stride) {
    std::int64_t i = 0;
    for (; i + kLanes <= n; i += kLanes) {
      __builtin_prefetch(from + (kRowsAhead * stride) + i);
      hn::StoreU(load_floats(Lanes(), from + i), Lanes(), out + i);
    }
    for (; i < n; ++i) {
      out[i] = to_float(from[i]);
    }
  }
}

// Transposes 16 bytes of kLanes columns into rows of words. A word is a float, or a pair of neighbors in a column.
template <class T, class Out>
HWY_INLINE void transpose_tile([[maybe_unused]] const T* from, [[maybe_unused]] std::int64_t stride, [[maybe_unused]] Out* out,
                               [[maybe_unused]] std::int64_t out_stride) {
#if HWY_TARGET != HWY_SCALAR
  constexpr std::int64_t kRows = 16 / sizeof(T) / (std::is_same_v<Out, float> ? 1 : 2);
  Words words[4];
  load_transposed(reinterpret_cast<const std::uint8_t*>(from), stride * std::int64_t{sizeof(T)}, words);
#pragma GCC unroll 8
  for (std::int64_t i = 0; i < kRows; ++i) {
    Words row = words[i * 4 / kRows];
    if constexpr (kRows == 2) {
      row = paired<T>(hn::BitCast(Lanes(), row), hn::BitCast(Lanes(), words[(2 * i) + 1]));
    } else if constexpr (kRows == 8) {
      row = i % 2 == 0 ? hn::ShiftLeft<16>(row) : hn::And(row, hn::Set(Bits(), 0xFFFF0000));
    }
    hn::StoreU(row, Bits(), reinterpret_cast<std::uint32_t*>(out + (i * out_stride)));
  }
#endif
}

// Writes whole cache lines, and meanwhile prefetches the next columns, which may be too short for the hardware to do so.
template <class T, class Out>
void transpose(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, Out* out, std::int64_t out_stride) {
  constexpr bool kPairs = std::is_same_v<Out, std::uint32_t>;
  constexpr std::int64_t kPerRow = kPairs ? 2 : 1;
  constexpr std::int64_t kTileValues = 16 / sizeof(T);
  constexpr std::int64_t kLine = 16;
  const std::int64_t tiled_values = k - (k % kTileValues);
  const std::int64_t tiled_columns = HWY_TARGET == HWY_SCALAR ? 0 : n - (n % kLanes);
  for (std::int64_t line = 0; line < tiled_columns; line += kLine) {
    for (std::int64_t first = 0; first < tiled_values; first += kTileValues) {
#pragma GCC unroll 4
      for (std::int64_t i = 0; i < 4; ++i) {
        __builtin_prefetch(from + ((line + kLine + (first / kTileValues % 4 * 4) + i) * stride) + first, 0, 2);
      }
      for (std::int64_t column = line; column < HWY_MIN(line + kLine, tiled_columns); column += kLanes) {
        transpose_tile(from + (column * stride) + first, stride, out + (first / kPerRow * out_stride) + column, out_stride);
      }
    }
  }
  for (std::int64_t column = 0; column < n; ++column) {
    const T* values = from + (column * stride);
    for (std::int64_t i = column < tiled_columns ? tiled_values : 0; i < k; i += kPerRow) {
      if constexpr (kPairs) {
        out[(i / 2 * out_stride) + column] = pair_of(values[i], values[i + 1]);
      } else {
        out[(i * out_stride) + column] = to_float(values[i]);
      }
    }
  }
}

template <class T>
constexpr PackKernels<T> kPackKernels = {pairs_of_rows<T>, transpose<T, std::uint32_t>, floats_of_rows<T>, transpose<T, float>};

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
