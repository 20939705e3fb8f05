#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/int8/int8_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/int16_pairs-inl.h"
#include "rhea/ops/cpu/int8/int8_kernels.h"

#include <bit>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
#if HWY_TARGET != HWY_AVX3 && HWY_TARGET != HWY_AVX2

const Int8Kernels* int8_kernels_of(bool /*allows_vnni*/) {
  return nullptr;
}

#else
namespace {

using Quads = hn::Vec<IntLanes>;

constexpr std::int64_t kStrip = Int8Kernels::kStripWidth;
constexpr std::int64_t kWidth = Int8Kernels::kPanelWidth;
constexpr std::int64_t kRows = Int8Kernels::kRowsPerPrefetch;
constexpr std::int64_t kVectors = HWY_TARGET == HWY_AVX3 ? 4 : 2;  // of a row of the register tile
constexpr std::int64_t kInitialSums = kStrip;                      // where they begin in a strip, in words
constexpr std::int64_t kValues = 2 * kStrip;
constexpr std::int64_t kNarrowQuads = 4;  // whose products are summed in int16, in two halves of each lane

// These limits give both operands the same error. Rounding adds up to 4 to a sum of eight weights.
constexpr int kMaxActivation = 78;
constexpr int kMaxWeightSum = 206;
static_assert(2 * kMaxActivation * (kMaxWeightSum + 4) <= INT16_MAX);

// Multiplies unsigned by signed bytes, and adds neighbors.
HWY_INLINE Pairs byte_products(Quads activations, Quads weights) {
#if HWY_TARGET == HWY_AVX3
  return {_mm512_maddubs_epi16(activations.raw, weights.raw)};
#else
  return {_mm256_maddubs_epi16(activations.raw, weights.raw)};
#endif
}

// Adds the dot products with kNarrowQuads quads of a strip to each lane.
template <bool vnni>
HWY_INLINE Quads add_products(Quads sum, const Quads* activations, const std::int32_t* weights) {
  Pairs narrow = hn::Zero(PairLanes());
#pragma GCC unroll 4
  for (std::int64_t i = 0; i < kNarrowQuads; ++i) {
    const Quads quad = hn::LoadU(IntLanes(), weights + (i * kStrip));
    if constexpr (!vnni) {
      narrow = hn::Add(narrow, byte_products(activations[i], quad));
    } else if constexpr (HWY_TARGET == HWY_AVX3) {
      asm("vpdpbusd %2, %1, %0" : "+v"(sum.raw) : "v"(activations[i].raw), "v"(quad.raw));
    } else {
      asm("%{vex%} vpdpbusd %2, %1, %0" : "+x"(sum.raw) : "x"(activations[i].raw), "x"(quad.raw));
    }
  }
  if constexpr (!vnni) {
    Quads unused = sum;
    sum = hn::ReorderWidenMulAccumulate(IntLanes(), narrow, hn::Set(PairLanes(), 1), sum, unused);
  }
  materialize(sum);
  return sum;
}

// Multiplies eight vectors by the Hadamard matrix, without normalizing.
HWY_INLINE void hadamard_8(const float* from, std::int64_t from_stride, float* to, std::int64_t to_stride) {
  Floats x[8];
#pragma GCC unroll 8
  for (int i = 0; i < 8; ++i) {
    x[i] = hn::LoadU(Lanes(), from + (i * from_stride));
  }
#pragma GCC unroll 3
  for (int stage = 0; stage < 3; ++stage) {
#pragma GCC unroll 8
    for (int i = 0; i < 8; ++i) {
      if (const int other = i ^ (1 << stage); i < other) {
        const Floats difference = hn::Sub(x[i], x[other]);
        x[i] = hn::Add(x[i], x[other]);
        x[other] = difference;
      }
    }
  }
#pragma GCC unroll 8
  for (int i = 0; i < 8; ++i) {
    hn::Store(x[i], Lanes(), to + (i * to_stride));
  }
}

// Writes 8 times the rotated values as [depth, kLanes].
HWY_INLINE void rotate(const float* values, std::int64_t stride, std::int64_t depth, float* rotated) {
  for (std::int64_t first = 0; first < depth; first += Int8Kernels::kRotation) {
    for (std::int64_t k = first; k < first + Int8Kernels::kRotation; k += 8) {
      hadamard_8(values + (k * stride), stride, rotated + (k * kLanes), kLanes);
    }
    for (std::int64_t k = first; k < first + 8; ++k) {
      hadamard_8(rotated + (k * kLanes), 8 * kLanes, rotated + (k * kLanes), 8 * kLanes);
    }
  }
}

// Compares the bits of two magnitudes, among which a NaN is the largest.
HWY_INLINE Floats larger(Floats a, Floats b) {
  return hn::BitCast(Lanes(), hn::Max(hn::BitCast(IntLanes(), a), hn::BitCast(IntLanes(), b)));
}

HWY_INLINE Floats activation_scale(const float* rotated, std::int64_t depth) {
  const Lanes d;
  Floats largest = hn::Zero(d);
#pragma GCC unroll 4
  for (std::int64_t k = 0; k < depth; ++k) {
    largest = larger(largest, hn::Abs(hn::Load(d, rotated + (k * kLanes))));
  }
  return hn::Mul(largest, hn::Set(d, 1.0F / kMaxActivation));
}

// Bounds each weight, and both the positive and the negative part of those that meet in one int16 sum.
HWY_INLINE Floats weight_scale(const float* rotated, std::int64_t depth) {
  const Lanes d;
  Floats largest = hn::Zero(d);
  Floats twice_largest_part = hn::Zero(d);
  for (std::int64_t half = 0; half < depth / (2 * kNarrowQuads); ++half) {
    const float* first = rotated + (((half / 2 * 4 * kNarrowQuads) + (half % 2 * 2)) * kLanes);
    Floats sum = hn::Zero(d);
    Floats magnitudes = hn::Zero(d);
#pragma GCC unroll 8
    for (std::int64_t i = 0; i < 2 * kNarrowQuads; ++i) {
      const Floats x = hn::Load(d, first + (((i / 2 * 4) + (i % 2)) * kLanes));
      sum = hn::Add(sum, x);
      magnitudes = hn::Add(magnitudes, hn::Abs(x));
      largest = larger(largest, hn::Abs(x));
    }
    twice_largest_part = larger(twice_largest_part, hn::Add(magnitudes, hn::Abs(sum)));
  }
  return larger(hn::Mul(largest, hn::Set(d, 1.0F / INT8_MAX)), hn::Mul(twice_largest_part, hn::Set(d, 0.5F / kMaxWeightSum)));
}

// Returns four rounded values as the bytes of each lane: signed weights, or activations plus their offset.
template <bool is_weight>
HWY_INLINE Quads round_to_bytes(const float* rotated, Floats factor) {
  constexpr float kUnitSpacing = 0x1p23F;  // a sum with it has the rounded integer in its lowest bits
  constexpr std::uint32_t kSignBits = is_weight ? 0x80808080U : 0;
  const Floats offset = hn::Set(Lanes(), kUnitSpacing + (is_weight ? 128 : kMaxActivation));
  Quads word = hn::Zero(IntLanes());
#pragma GCC unroll 4
  for (int i = 3; i >= 0; --i) {
    const Floats sum = hn::MulAdd(hn::Load(Lanes(), rotated + (i * kLanes)), factor, offset);
    word = hn::Xor(hn::ShiftLeft<8>(word), hn::BitCast(IntLanes(), sum));
  }
  return hn::Xor(word, hn::BitCast(IntLanes(), hn::Set(WordLanes(), std::bit_cast<std::uint32_t>(kUnitSpacing) ^ kSignBits)));
}

HWY_INLINE Quads products_with_offset(const std::int32_t* weights, std::int64_t depth) {
  const Quads offset = hn::Set(IntLanes(), kMaxActivation * 0x01010101);
  const Quads offsets[kNarrowQuads] = {offset, offset, offset, offset};
  Quads sum = hn::Zero(IntLanes());
  for (std::int64_t quad = 0; quad < depth / 4; quad += kNarrowQuads) {
    sum = add_products<false>(sum, offsets, weights + (quad * kStrip));
  }
  return sum;
}

template <bool is_weight>
void pack_strip(const float* values, std::int64_t stride, std::int64_t depth, std::byte* strip) {
  const Lanes d;
  alignas(64) float rotated[Int8Kernels::kMaxDepth * kLanes];
  for (std::int64_t lane = 0; lane < kStrip; lane += kLanes) {
    rotate(values + lane, stride, depth, rotated);
    const Floats scale = is_weight ? weight_scale(rotated, depth) : activation_scale(rotated, depth);
    const Floats factor = reciprocal_or_zero(scale);
    auto* words = reinterpret_cast<std::int32_t*>(strip) + lane;
    hn::StoreU(hn::Mul(scale, hn::Set(d, 1.0F / 8)), d, reinterpret_cast<float*>(words));
    for (std::int64_t quad = 0; quad < depth / 4; ++quad) {
      hn::StoreU(round_to_bytes<is_weight>(rotated + (4 * quad * kLanes), factor), IntLanes(), words + kValues + (quad * kStrip));
    }
    if constexpr (is_weight) {
      hn::StoreU(hn::Neg(products_with_offset(words + kValues, depth)), IntLanes(), words + kInitialSums);
    }
  }
}

template <bool vnni>
HWY_INLINE void add_row(const std::int32_t* token, const std::int32_t* columns, std::int64_t next_vector, Quads* products) {
  Quads activations[kNarrowQuads];
#pragma GCC unroll 4
  for (std::int64_t i = 0; i < kNarrowQuads; ++i) {
    activations[i] = hn::Set(IntLanes(), token[i * kStrip]);
  }
#pragma GCC unroll 4
  for (std::int64_t i = 0; i < kVectors; ++i) {
    const std::int32_t* weights = columns + (i * next_vector);
    asm volatile("" : "+r"(weights));  // GCC would keep the weights for the next row, and spill the sums
    products[i] = add_products<vnni>(products[i], activations, weights);
  }
}

// Adds one block's product to sums [kRows, kWidth]. `tokens` and `columns` point to the scales of the first ones.
template <bool vnni>
HWY_NOINLINE void add_block(const std::int32_t* tokens, const std::int32_t* columns, std::int64_t depth, float* sums) {
  const IntLanes ints;
  const std::int64_t strip_words = Int8Kernels::strip_bytes(depth) / 4;
  const std::int64_t next_vector = kLanes == kStrip ? strip_words : kLanes;
  Quads products[kRows * kVectors];
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kRows * kVectors; ++i) {
    products[i] = hn::LoadU(ints, columns + (i % kVectors * next_vector) + kInitialSums);
  }
  for (std::int64_t word = kValues; word < strip_words; word += kNarrowQuads * kStrip) {
#pragma GCC unroll 4
    for (std::int64_t row = 0; row < kRows; ++row) {
      hwy::Prefetch(tokens + word + strip_words + (row * kStrip));
      add_row<vnni>(tokens + word + row, columns + word, next_vector, products + (row * kVectors));
    }
  }
  const Lanes d;
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kRows * kVectors; ++i) {
    const Floats scale = hn::Mul(hn::BitCast(d, hn::Set(ints, tokens[i / kVectors])),
                                 hn::BitCast(d, hn::LoadU(ints, columns + (i % kVectors * next_vector))));
    float* to = sums + (i / kVectors * kWidth) + (i % kVectors * kLanes);
    hn::Store(hn::MulAdd(hn::ConvertTo(d, products[i]), scale, hn::Load(d, to)), d, to);
  }
}

template <bool vnni>
void multiply_tile(const Int8Operands& operands, const TileTerm& term, const TileTarget& target, Prefetcher& prefetcher) {
  constexpr std::int64_t kColumns = kVectors * kLanes;
  alignas(64) float sums[kStrip][kWidth];
  for (std::int64_t row = 0; row < target.rows; row += kRows) {
    for (std::int64_t column = 0; column < target.columns; column += kColumns) {
      write_term<kRows, kVectors, kWidth>({term.left + (row * term.rank), term.right, term.rank}, target.rows - row, column,
                                          sums[row]);
    }
  }
  const std::int64_t strip_words = Int8Kernels::strip_bytes(operands.depth) / 4;
  for (std::int64_t block = 0; block < operands.blocks; ++block) {
    const auto* tokens = reinterpret_cast<const std::int32_t*>(operands.tile) + (block * strip_words);
    const auto* panel = reinterpret_cast<const std::int32_t*>(operands.panel) + (block * strip_words * (kWidth / kStrip));
    for (std::int64_t row = 0; row < target.rows; row += kRows) {
      prefetcher.advance();
      for (std::int64_t i = block; i < kRows; i += operands.blocks) {
        prefetch<kWidth * sizeof(float)>(reinterpret_cast<const std::uint8_t*>(target.data + ((row + i) * target.stride)));
      }
      for (std::int64_t column = 0; column < target.columns; column += kColumns) {
        add_block<vnni>(tokens + row, panel + (column / kStrip * strip_words), operands.depth, sums[row] + column);
      }
    }
  }
  for (std::int64_t row = 0; row < target.rows; ++row) {
    store_row(sums[row], target.columns, target.accumulate, target.data + (row * target.stride));
  }
}

}  // namespace

const Int8Kernels* int8_kernels_of(bool allows_vnni) {
  static constexpr Int8Kernels kPlain{pack_strip<false>, pack_strip<true>, multiply_tile<false>};
  static constexpr Int8Kernels kVnni{pack_strip<false>, pack_strip<true>, multiply_tile<true>};
  return allows_vnni && runs_vnni() ? &kVnni : &kPlain;
}

#endif
// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(int8_kernels_of);

const Int8Kernels* int8_kernels(bool allows_vnni) {
  return HWY_DYNAMIC_DISPATCH(int8_kernels_of)(allows_vnni);
}

}  // namespace rhea::ops::cpu
#endif
