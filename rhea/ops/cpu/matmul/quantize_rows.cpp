#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/matmul/quantize_rows.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/int16_pairs-inl.h"
#include "rhea/ops/cpu/matmul/quantize_rows.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
#if HWY_TARGET == HWY_SCALAR

void quantize_block(MatmulFormat /*format*/, const RowsToQuantize& /*block*/) {}

#else
namespace {

using Ints = hn::Vec<IntLanes>;

constexpr std::int64_t kRotation = 64;
constexpr int kRotatedVectors = kRotation / kLanes;
constexpr std::int64_t kRowsAtOnce = 8;  // whose scales are computed side by side

// These limits give both operands the same error. Rounding adds up to 1 to the sum of two weights.
constexpr int kMaxActivation = 111;
constexpr int kMaxWeightPair = 146;
constexpr int kActivationOffset = HWY_ARCH_X86 ? kMaxActivation : 0;
static_assert(2 * kMaxActivation * (kMaxWeightPair + 1) <= INT16_MAX);

// Returns 1 where a bit of the mask is clear, and -1 where it is set.
constexpr std::array<float, kRotation> signs_of(std::uint64_t mask) {
  std::array<float, kRotation> signs{};
  for (std::size_t i = 0; i < signs.size(); ++i) {
    signs[i] = ((mask >> i) & 1U) != 0 ? -1 : 1;
  }
  return signs;
}

// Compares the bits of magnitudes, among which a NaN is the largest.
HWY_INLINE Ints larger_magnitude(Ints largest, Floats x) {
  return hn::Max(largest, hn::BitCast(IntLanes(), hn::Abs(x)));
}

HWY_INLINE float largest_lane(Ints largest) {
  return std::bit_cast<float>(hn::GetLane(hn::MaxOfLanes(IntLanes(), largest)));
}

HWY_INLINE Floats factor_for(float step) {
  constexpr float kSmallest = 1e-37F;
  return hn::Set(Lanes(), step > kSmallest ? 1 / step : 0);
}

// Exchanges the lanes whose indices differ by `distance`.
template <int distance>
HWY_INLINE Floats partners(Floats x) {
  if constexpr (distance == 1) {
    return hn::Shuffle2301(x);
  } else if constexpr (distance == 2) {
    return hn::Shuffle1032(x);
  } else {
    const Ints others = hn::Xor(hn::Iota(IntLanes(), 0), hn::Set(IntLanes(), distance));
    return hn::TableLookupLanes(x, hn::IndicesFromVec(Lanes(), others));
  }
}

// Adds up kGroup values in the same order for any vector length.
template <int distance = kGroup / 2>
HWY_INLINE float ordered_sum(Floats* x) {
  if constexpr (distance == 0) {
    return hn::GetLane(x[0]);
  } else {
    if constexpr (distance < kLanes) {
      x[0] = hn::Add(x[0], partners<distance>(x[0]));
    }
#pragma GCC unroll 4
    for (int v = 0; v < distance / kLanes; ++v) {
      x[v] = hn::Add(x[v], x[v + (distance / kLanes)]);
    }
    return ordered_sum<distance / 2>(x);
  }
}

// Returns the smallest step that keeps the values in int16 and their norm, after rounding, below sqrt(2^31) = 46341.
HWY_INLINE float int16_step(const float* x, std::int64_t stride, std::int64_t depth) {
  constexpr float kNorm = 46300;
  constexpr float kRootOfDepth = 18;
  static_assert(2 * kMaxBlockWords <= kRootOfDepth * kRootOfDepth);
  Ints most = hn::Zero(IntLanes());
  Floats squares[kVectors];
#pragma GCC unroll 8
  for (Floats& sum : squares) {
    sum = hn::Zero(Lanes());
  }
  for (std::int64_t i = 0; i < depth; i += kGroup) {
    prefetch<kGroup * sizeof(float)>(reinterpret_cast<const std::uint8_t*>(x + stride + i));
#pragma GCC unroll 8
    for (int v = 0; v < kVectors; ++v) {
      const Floats values = hn::LoadU(Lanes(), x + i + (v * kLanes));
      most = larger_magnitude(most, values);
      squares[v] = hn::MulAdd(values, values, squares[v]);
    }
  }
  const float largest = largest_lane(most);
  const bool squares_fit = largest > 1e-15F && largest < 1e15F;
  const float norm = hn::GetLane(hn::Sqrt(hn::Set(hn::CappedTag<float, 1>(), ordered_sum(squares))));
  return squares_fit ? std::max(norm * (1 / kNorm), largest * (1.0F / INT16_MAX)) : largest * (kRootOfDepth / kNorm);
}

// Rounds values times a factor, plus an offset, and stores them as T.
template <class T>
HWY_INLINE Ints store_steps(const float* x, std::int64_t depth, Floats factor, int offset, Word* out) {
  const hn::Rebind<T, Lanes> narrow;
  Ints sum = hn::Zero(IntLanes());
#pragma GCC unroll 4
  for (std::int64_t i = 0; i < depth; i += kLanes) {
    const Ints steps = nearest_step(hn::Mul(hn::LoadU(Lanes(), x + i), factor));
    sum = hn::Add(sum, steps);
    const auto bits = hn::BitCast(WordLanes(), hn::Add(steps, hn::Set(IntLanes(), offset)));
    hn::StoreU(hn::TruncateTo(narrow, bits), narrow, reinterpret_cast<T*>(out) + i);
  }
  return sum;
}

void quantize_to_int16(const RowsToQuantize& block, std::int64_t first, std::int64_t rows) {
  float steps[kRowsAtOnce];
  for (std::int64_t i = 0; i < rows; ++i) {
    steps[i] = int16_step(block.values + ((first + i) * block.stride), block.stride, 2 * block.words);
  }
  for (std::int64_t i = 0; i < rows; ++i) {
    Word* out = block.out + ((first + i) * block.out_stride);
    store_steps<std::uint16_t>(block.values + ((first + i) * block.stride), 2 * block.words, factor_for(steps[i]), 0, out);
    out[block.scale] = std::bit_cast<Word>(steps[i]);
  }
}

// Multiplies kRotation values by the Hadamard matrix, without normalizing.
template <int distance = 1>
HWY_INLINE void rotate(Floats* x) {
#pragma GCC unroll 16
  for (int v = 0; v < kRotatedVectors; ++v) {
    if constexpr (distance < kLanes) {
      static constexpr auto kSigns = signs_of(~std::uint64_t{0} / ((1U << distance) + 1) << distance);
      x[v] = hn::MulAdd(x[v], hn::LoadU(Lanes(), kSigns.data()), partners<distance>(x[v]));
    } else if (const int other = v ^ (distance / kLanes); v < other) {
      const Floats difference = hn::Sub(x[v], x[other]);
      x[v] = hn::Add(x[v], x[other]);
      x[other] = difference;
    }
  }
  if constexpr (distance < kRotation / 2) {
    rotate<2 * distance>(x);
  }
}

// Writes the rotated values, and returns their step.
template <bool is_weight>
HWY_INLINE float rotate_row(const float* x, std::int64_t stride, std::int64_t depth, float* rotated) {
  static constexpr auto kRandomSigns = signs_of(0x9E3779B97F4A7C15U);
  Ints most = hn::Zero(IntLanes());
  Ints most_of_pair = hn::Zero(IntLanes());
  for (std::int64_t i = 0; i < depth; i += kRotation) {
    prefetch<kRotation * sizeof(float)>(reinterpret_cast<const std::uint8_t*>(x + stride + i));
    Floats values[kRotatedVectors];
#pragma GCC unroll 16
    for (int v = 0; v < kRotatedVectors; ++v) {
      values[v] = hn::Mul(hn::LoadU(Lanes(), x + i + (v * kLanes)), hn::LoadU(Lanes(), &kRandomSigns[v * kLanes]));
    }
    rotate(values);
#pragma GCC unroll 16
    for (int v = 0; v < kRotatedVectors; ++v) {
      most = larger_magnitude(most, values[v]);
      if constexpr (is_weight) {
        most_of_pair = larger_magnitude(most_of_pair, hn::Add(values[v], partners<1>(values[v])));
      }
      hn::Store(values[v], Lanes(), rotated + i + (v * kLanes));
    }
  }
  if constexpr (is_weight) {
    return std::max(largest_lane(most) * (1.0F / INT8_MAX), largest_lane(most_of_pair) * (1.0F / kMaxWeightPair));
  }
  return largest_lane(most) * (1.0F / kMaxActivation);
}

template <bool is_weight>
void quantize_to_int8(const RowsToQuantize& block, std::int64_t first, std::int64_t rows) {
  constexpr float kRotationGain = 8;
  alignas(64) float rotated[kRowsAtOnce][4 * kMaxBlockWords];
  float steps[kRowsAtOnce];
  for (std::int64_t i = 0; i < rows; ++i) {
    steps[i] = rotate_row<is_weight>(block.values + ((first + i) * block.stride), block.stride, 4 * block.words, rotated[i]);
  }
  for (std::int64_t i = 0; i < rows; ++i) {
    Word* out = block.out + ((first + i) * block.out_stride);
    const int offset = is_weight ? 0 : kActivationOffset;
    const Ints sum = store_steps<std::uint8_t>(rotated[i], 4 * block.words, factor_for(steps[i]), offset, out);
    out[block.scale] = std::bit_cast<Word>(steps[i] / kRotationGain);
    if constexpr (is_weight) {
      out[block.start] = static_cast<Word>(hn::GetLane(hn::SumOfLanes(IntLanes(), sum))) * static_cast<Word>(-kActivationOffset);
    }
  }
}

}  // namespace

void quantize_block(MatmulFormat format, const RowsToQuantize& block) {
  const auto to_int8 = block.is_weight ? quantize_to_int8<true> : quantize_to_int8<false>;
  const auto quantize = format == MatmulFormat::kInt16 ? quantize_to_int16 : to_int8;
  for (std::int64_t row = 0; row < block.rows; row += kRowsAtOnce) {
    quantize(block, row, std::min(kRowsAtOnce, block.rows - row));
  }
}

#endif
// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(quantize_block);

void quantize_rows(MatmulFormat format, const RowsToQuantize& block) {
  HWY_DYNAMIC_DISPATCH(quantize_block)(format, block);
}

}  // namespace rhea::ops::cpu
#endif
