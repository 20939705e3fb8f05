#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/int16/block_packers.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/int16/block_packers.h"
#include "rhea/ops/cpu/int16/chunk-inl.h"
#include "rhea/ops/cpu/transposed_blocks-inl.h"

#include <algorithm>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
#if HWY_TARGET == HWY_SCALAR

const BlockPackers* block_packers_of(GgmlType /*type*/) {
  return nullptr;
}

#else
namespace {

// The magnitude of a type's integers is at most 2^bits. Shifted left by 15 - bits, they are fixed-point numbers in [-1, 1).
constexpr int magnitude_bits(GgmlType type) {
  switch (type) {
    case GgmlType::kQ8_0: return 7;
    case GgmlType::kQ5_0:
    case GgmlType::kQ5_1:
    case GgmlType::kQ5_K:
    case GgmlType::kQ6_K: return 5;
    default: return 4;
  }
}

template <GgmlType type>
constexpr float kRange = 1 << magnitude_bits(type);

// The values that share a scale.
template <GgmlType type>
constexpr std::int64_t kRun = kGroup / kScalesPerGroup<type>;

// Bounds the magnitudes of a run. It is NaN if a scale is.
template <GgmlType type>
HWY_INLINE Floats largest_of(const TransposedScales<type>& scales, int group, int half) {
  const Lanes d;
  const Floats scale = scales.scale(group, half);
  if constexpr (has_offset<type>) {
    const Floats radius = hn::Mul(scale, hn::Set(d, (kRange<type> - 1) / 2));
    return hn::Add(hn::Abs(hn::Add(scales.offset(group), radius)), hn::Abs(radius));
  } else if constexpr (type == GgmlType::kMXFP4) {
    constexpr float kLargest = std::ranges::max(kDoubledE2m1);
    return hn::Mul(scale, hn::Set(d, kLargest));
  } else {
    return hn::Mul(hn::Abs(scale), hn::Set(d, is_signed<type> ? kRange<type> : kRange<type> / 2));
  }
}

// Returns the step of a block whose values have at most this sum of squares. Rounding adds up to 1.5 steps to each.
HWY_INLINE Floats step_for(Floats squares) {
  return hn::Mul(hn::Sqrt(squares), hn::Set(Lanes(), 1 / 46300.0F));
}

// Returns each value in both halves of its lane.
HWY_INLINE Pairs rounded_twice(Floats x) {
  const auto steps = nearest_step(x);
  return as_pairs(steps, steps);
}

// Moves bytes 0 and 1 (pair = 0) or 2 and 3 (pair = 1) of each word to the upper halves of a pair of int16.
HWY_INLINE Pairs to_upper_bytes(Words bytes, int pair) {
  alignas(16) static constexpr std::uint32_t kOrders[2][4] = {{0x01800080, 0x05800480, 0x09800880, 0x0D800C80},
                                                              {0x03800280, 0x07800680, 0x0B800A80, 0x0F800E80}};
  return hn::BitCast(PairLanes(), hn::TableLookupBytesOr0(bytes, hn::LoadDup128(WordLanes(), kOrders[pair])));
}

// Writes one ggml block of kLanes rows, in steps of 1 / factor.
template <GgmlType type>
HWY_INLINE void pack_transposed(const std::uint8_t* from, std::int64_t stride, Floats factor, std::int16_t* to) {
  constexpr int kShift = 7 - magnitude_bits(type);
  constexpr int kQuads = kRun<type> / 4;
  constexpr int kRuns = ggml_block(type).elements / kRun<type>;
  const TransposedBlock<type> block(from, stride);
  const Floats of_scale = hn::Mul(factor, hn::Set(Lanes(), kRange<type>));
#pragma GCC unroll 16
  for (int run = 0; run < kRuns; ++run) {
    const int group = run / kScalesPerGroup<type>;
    const int half = run % kScalesPerGroup<type>;
    const Pairs scale = rounded_twice(hn::Mul(block.scale(group, half), of_scale));
    Pairs offset = hn::Zero(PairLanes());
    if constexpr (!is_signed<type>) {
      offset = rounded_twice(hn::Mul(block.offset(group), factor));
    }
#pragma GCC unroll 16
    for (int pair = 0; pair < 2 * kQuads; ++pair, to += 2 * kPanel) {
      const Words bytes = block.bytes(group, (half * kQuads) + (pair / 2));
      const Pairs fixed = is_signed<type> ? hn::ShiftLeft<kShift>(to_upper_bytes(bytes, pair % 2))
                                          : to_upper_bytes(hn::ShiftLeft<kShift>(bytes), pair % 2);
      hn::StoreU(hn::Add(hn::MulFixedPoint15(fixed, scale), offset), PairLanes(), to);
    }
  }
}

// A run has at least 16 values, so none is above a quarter of the norm, and the scales fit int16.
template <GgmlType type>
HWY_INLINE Floats step_of_rows(const std::uint8_t* from, std::int64_t stride, std::int64_t blocks) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  Floats squares = hn::Zero(Lanes());
  for (std::int64_t i = 0; i < blocks; ++i) {
    const TransposedScales<type> scales(from + (i * kBlock.bytes), stride);
#pragma GCC unroll 16
    for (int run = 0; run < kBlock.elements / kRun<type>; ++run) {
      const Floats largest = largest_of(scales, run / kScalesPerGroup<type>, run % kScalesPerGroup<type>);
      squares = hn::MulAdd(largest, largest, squares);
    }
  }
  return step_for(hn::Mul(squares, hn::Set(Lanes(), kRun<type>)));
}

template <GgmlType type>
void pack_rows(const WeightRows& weight, std::int64_t first, std::int64_t count, const InnerRange& range, Int16Operand out) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  for (std::int64_t panel = 0; panel < count; panel += kPanel) {
    for (std::int64_t block = 0; block < range.blocks; ++block) {
      const std::int64_t offset = (range.first + (block * range.depth)) / kBlock.elements * kBlock.bytes;
      const std::int64_t blocks = values_in_block(range, block) / kBlock.elements;
      for (std::int64_t column = panel; column < panel + kPanel; column += kLanes) {
        const std::uint8_t* from = weight.data + ((first + column) * weight.stride) + offset;
        const Floats step = step_of_rows<type>(from, weight.stride, blocks);
        const Floats factor = reciprocal_or_zero(step);
        hn::StoreU(step, Lanes(), out.scales + (block * kChunk) + column);
        std::int16_t* to = column_start(out, range, column, block);
        for (std::int64_t i = 0; i < blocks; ++i) {
          pack_transposed<type>(from + (i * kBlock.bytes), weight.stride, factor, to + (i * kBlock.elements * kPanel));
        }
      }
    }
  }
}

// The scales of one run of columns, for each row of a block.
class RunScales {
 public:
  // `rows`: the ggml block of the first row. Returns the step that the run's columns share.
  template <GgmlType type>
  HWY_INLINE float read(const std::uint8_t* rows, std::int64_t stride, std::int64_t count, int group, int half) {
    constexpr float kMostSteps = 15000;  // of one value, so that its scale fits int16
    const Lanes d;
    Floats squares = hn::Zero(d);
    Floats most = hn::Zero(d);
    for (std::int64_t k = 0; k < count; k += kLanes) {
      const TransposedScales<type> scales(rows + (k * stride), stride);
      const Floats largest = largest_of(scales, group, half);
      squares = hn::MulAdd(largest, largest, squares);
      most = hn::Max(most, largest);
      hn::Store(scales.scale(group, half), d, scales_ + k);
      if constexpr (has_offset<type>) {
        hn::Store(scales.offset(group), d, offsets_ + k);
      }
    }
    const Floats by_norm = step_for(hn::SumOfLanes(d, squares));
    const Floats by_most = hn::Mul(hn::MaxOfLanes(d, most), hn::Set(d, 1 / kMostSteps));
    const Floats step = hn::IfThenElse(hn::Gt(by_most, by_norm), by_most, by_norm);  // keeps a NaN
    round_to_steps(scales_, count, hn::Mul(reciprocal_or_zero(step), hn::Set(d, kRange<type>)));
    if constexpr (has_offset<type>) {
      round_to_steps(offsets_, count, reciprocal_or_zero(step));
    }
    return hn::GetLane(step);
  }

  template <GgmlType type>
  [[nodiscard]] HWY_INLINE Integers apply(Integers q, std::int64_t row) const {
    const Integers scaled = hn::MulFixedPoint15(hn::ShiftLeft<15 - magnitude_bits(type)>(q), broadcast(scales_ + row));
    return has_offset<type> ? hn::Add(scaled, broadcast(offsets_ + row)) : scaled;
  }

 private:
  // Each float is replaced by the bits of a pair.
  static HWY_INLINE void round_to_steps(float* values, std::int64_t count, Floats factor) {
    for (std::int64_t k = 0; k < count; k += kLanes) {
      hn::Store(hn::BitCast(Lanes(), rounded_twice(hn::Mul(hn::Load(Lanes(), values + k), factor))), Lanes(), values + k);
    }
  }

  static HWY_INLINE Integers broadcast(const float* pair) {
    std::int32_t bits = 0;
    std::memcpy(&bits, pair, sizeof(bits));
    return hn::BitCast(Integer(), hn::Set(hn::Repartition<std::int32_t, Integer>(), bits));
  }

  alignas(64) float scales_[kMaxDepth];
  alignas(64) float offsets_[kMaxDepth];
};

// Packs the 32 columns from `column` of the chunk on, which are group `group` of the ggml blocks at `rows`.
template <GgmlType type>
HWY_INLINE void pack_group(const std::uint8_t* rows, std::int64_t stride, int group, std::int64_t column, std::int64_t block,
                           const InnerRange& range, Int16Operand out) {
  const std::int64_t count = values_in_block(range, block);
  RunScales runs[kScalesPerGroup<type>];
  for (int half = 0; half < kScalesPerGroup<type>; ++half) {
    const float step = runs[half].template read<type>(rows, stride, count, group, half);
    std::fill_n(out.scales + (block * kChunk) + column + (half * kRun<type>), kRun<type>, step);
  }
  std::int16_t* to[kIntegerVectors];
  for (int v = 0; v < kIntegerVectors; ++v) {
    to[v] = column_start(out, range, column + (v * kIntegers), block);
  }
  for (std::int64_t k = 0; k < count; k += 2) {
    const ScaledGroup even = unpack_scaled_group<type>(rows + (k * stride), group);
    const ScaledGroup odd = unpack_scaled_group<type>(rows + ((k + 1) * stride), group);
#pragma GCC unroll 4
    for (int v = 0; v < kIntegerVectors; ++v) {
      const RunScales& run = runs[v * kIntegers / kRun<type>];
      hn::StoreInterleaved2(run.apply<type>(even.q[v], k), run.apply<type>(odd.q[v], k + 1), Integer(), to[v] + (k * kPanel));
    }
  }
}

template <GgmlType type>
void pack_columns(const WeightRows& weight, std::int64_t first, std::int64_t count, const InnerRange& range, Int16Operand out) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  for (std::int64_t block = 0; block < range.blocks; ++block) {
    const std::uint8_t* rows = weight.data + ((range.first + (block * range.depth)) * weight.stride);
    for (std::int64_t column = 0; column < count; column += kGroup) {
      const auto group = static_cast<int>((first + column) % kBlock.elements / kGroup);
      pack_group<type>(rows + ((first + column) / kBlock.elements * kBlock.bytes), weight.stride, group, column, block, range,
                       out);
    }
  }
}

template <GgmlType type>
constexpr BlockPackers kPackers = {.rows = pack_rows<type>, .columns = pack_columns<type>};

}  // namespace

const BlockPackers* block_packers_of(GgmlType type) {
  switch (type) {
    case GgmlType::kQ4_0: return &kPackers<GgmlType::kQ4_0>;
    case GgmlType::kQ4_1: return &kPackers<GgmlType::kQ4_1>;
    case GgmlType::kQ5_0: return &kPackers<GgmlType::kQ5_0>;
    case GgmlType::kQ5_1: return &kPackers<GgmlType::kQ5_1>;
    case GgmlType::kQ8_0: return &kPackers<GgmlType::kQ8_0>;
    case GgmlType::kQ4_K: return &kPackers<GgmlType::kQ4_K>;
    case GgmlType::kQ5_K: return &kPackers<GgmlType::kQ5_K>;
    case GgmlType::kQ6_K: return &kPackers<GgmlType::kQ6_K>;
    case GgmlType::kMXFP4: return &kPackers<GgmlType::kMXFP4>;
    default: return nullptr;
  }
}

#endif
// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(block_packers_of);

const BlockPackers* block_packers(GgmlType type) {
  return HWY_DYNAMIC_DISPATCH(block_packers_of)(type);
}

}  // namespace rhea::ops::cpu
#endif
