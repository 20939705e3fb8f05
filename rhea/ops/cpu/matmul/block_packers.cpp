#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/matmul/block_packers.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/matmul/block_packers.h"
#include "rhea/ops/cpu/matmul/quantize_rows.h"
#include "rhea/ops/cpu/transposed_blocks-inl.h"

#include <algorithm>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
#if HWY_TARGET == HWY_SCALAR

bool pack_blocks(const InnerPart& /*part*/, const MatrixView& /*b*/, const MatrixBlock& /*columns*/, Word* /*out*/) {
  return false;
}

#else
namespace {

constexpr std::int64_t kMaxDepth = 2 * kMaxBlockWords;

// One block of the inner dimension in a panel.
struct PanelBlock {
  std::int64_t first;
  std::int64_t depth;
  std::int16_t* steps;  // [depth / 2, kPanelColumns, 2]
  float* scales;
};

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
  return hn::BitCast(PairLanes(), hn::Or(hn::And(steps, hn::Set(IntLanes(), 0xFFFF)), hn::ShiftLeft<16>(steps)));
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
    for (int pair = 0; pair < 2 * kQuads; ++pair, to += 2 * kPanelColumns) {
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
HWY_INLINE void pack_stored_rows(const MatrixView& b, const MatrixBlock& columns, const PanelBlock& out) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  const std::int64_t blocks = out.depth / kBlock.elements;
  for (std::int64_t column = 0; column < columns.columns; column += kLanes) {
    const std::uint8_t* from = b.data + ((columns.column + column) * b.stride) + (out.first / kBlock.elements * kBlock.bytes);
    const Floats step = step_of_rows<type>(from, b.stride, blocks);
    const Floats factor = reciprocal_or_zero(step);
    hn::StoreU(step, Lanes(), out.scales + column);
    for (std::int64_t i = 0; i < blocks; ++i) {
      std::int16_t* to = out.steps + (i * kBlock.elements * kPanelColumns) + (2 * column);
      pack_transposed<type>(from + (i * kBlock.bytes), b.stride, factor, to);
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

// Packs the 32 columns from `column` of the panel on, which are group `group` of the ggml blocks at `rows`.
template <GgmlType type>
HWY_INLINE void pack_group(const std::uint8_t* rows, std::int64_t stride, int group, std::int64_t column, const PanelBlock out) {
  RunScales runs[kScalesPerGroup<type>];
  for (int half = 0; half < kScalesPerGroup<type>; ++half) {
    const float step = runs[half].template read<type>(rows, stride, out.depth, group, half);
    std::fill_n(out.scales + column + (half * kRun<type>), kRun<type>, step);
  }
  for (std::int64_t k = 0; k < out.depth; k += 2) {
    const ScaledGroup even = unpack_scaled_group<type>(rows + (k * stride), group);
    const ScaledGroup odd = unpack_scaled_group<type>(rows + ((k + 1) * stride), group);
#pragma GCC unroll 4
    for (int v = 0; v < kIntegerVectors; ++v) {
      const RunScales& run = runs[v * kIntegers / kRun<type>];
      std::int16_t* to = out.steps + (k * kPanelColumns) + (2 * (column + (v * kIntegers)));
      hn::StoreInterleaved2(run.apply<type>(even.q[v], k), run.apply<type>(odd.q[v], k + 1), Integer(), to);
    }
  }
}

template <GgmlType type>
HWY_INLINE void pack_stored_columns(const MatrixView& b, const MatrixBlock& columns, const PanelBlock& out) {
  constexpr GgmlBlock kBlock = ggml_block(type);
  for (std::int64_t column = 0; column < columns.columns; column += kGroup) {
    const std::int64_t stored = columns.column + column;
    const std::uint8_t* rows = b.data + (out.first * b.stride) + (stored / kBlock.elements * kBlock.bytes);
    pack_group<type>(rows, b.stride, static_cast<int>(stored % kBlock.elements / kGroup), column, out);
  }
}

template <GgmlType type>
bool pack_as(const InnerPart& part, const MatrixView b, const MatrixBlock& columns, Word* out) {
  for (std::int64_t i = 0; i * part.block_words < part.words; ++i) {
    const std::int64_t word = i * part.block_words;
    const PanelBlock block{.first = part.first + (2 * word),
                           .depth = 2 * std::min(part.block_words, part.words - word),
                           .steps = reinterpret_cast<std::int16_t*>(out + (word * kPanelColumns)),
                           .scales = reinterpret_cast<float*>(out + ((part.words + i) * kPanelColumns))};
    if (b.is_transposed) {
      pack_stored_rows<type>(b, columns, block);
    } else {
      pack_stored_columns<type>(b, columns, block);
    }
  }
  return true;
}

}  // namespace

bool pack_blocks(const InnerPart& part, const MatrixView& b, const MatrixBlock& columns, Word* out) {
  switch (b.type) {
    case GgmlType::kQ4_0: return pack_as<GgmlType::kQ4_0>(part, b, columns, out);
    case GgmlType::kQ4_1: return pack_as<GgmlType::kQ4_1>(part, b, columns, out);
    case GgmlType::kQ5_0: return pack_as<GgmlType::kQ5_0>(part, b, columns, out);
    case GgmlType::kQ5_1: return pack_as<GgmlType::kQ5_1>(part, b, columns, out);
    case GgmlType::kQ8_0: return pack_as<GgmlType::kQ8_0>(part, b, columns, out);
    case GgmlType::kQ4_K: return pack_as<GgmlType::kQ4_K>(part, b, columns, out);
    case GgmlType::kQ5_K: return pack_as<GgmlType::kQ5_K>(part, b, columns, out);
    case GgmlType::kQ6_K: return pack_as<GgmlType::kQ6_K>(part, b, columns, out);
    case GgmlType::kMXFP4: return pack_as<GgmlType::kMXFP4>(part, b, columns, out);
    default: return false;
  }
}

#endif
// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(pack_blocks);

bool pack_quantized_blocks(const InnerPart& part, const MatrixView& b, std::int64_t column, std::int64_t columns, Word* out) {
  const bool has_whole_groups = b.rows % 32 == 0 && b.columns % 32 == 0;
  return has_whole_groups && HWY_DYNAMIC_DISPATCH(pack_blocks)(part, b, {.column = column, .columns = columns}, out);
}

}  // namespace rhea::ops::cpu
#endif
