#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/adamw/adamw_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/adamw/adamw_kernels.h"
#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/random_bits-inl.h"

#include <algorithm>
#include <array>
#include <type_traits>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Floats = hn::CappedTag<float, 16>;
using Words = hn::RebindToUnsigned<Floats>;
using Ints = hn::RebindToSigned<Floats>;
using FloatVector = hn::Vec<Floats>;
using WordVector = hn::Vec<Words>;
constexpr std::int64_t kWidth = hn::MaxLanes(Floats());

// kMomentBlock elements of a row. The moments are float, or int8 and uint8 with scales.
template <class Weight, class First, class Second>
struct AdamWBlock {
  Weight* weight;
  const Weight* gradient;
  First* first;
  Second* second;
  float* first_scale;
  float* second_scale;
  std::uint32_t index;  // of the first element
};

HWY_INLINE FloatVector times(FloatVector x, float factor) {
  return hn::Mul(x, hn::Set(Floats(), factor));
}

template <class Code>
HWY_INLINE FloatVector load_codes(const Code* from) {
  return hn::ConvertTo(Floats(), hn::PromoteTo(Ints(), hn::LoadU(hn::Rebind<Code, Floats>(), from)));
}

HWY_INLINE FloatVector load_moment(const float* from, const float* /*scale*/) {
  return hn::LoadU(Floats(), from);
}

HWY_INLINE FloatVector load_moment(const std::int8_t* from, const float* scale) {
  const FloatVector code = load_codes(from);
  return times(hn::Mul(code, hn::Abs(code)), *scale);
}

HWY_INLINE FloatVector load_moment(const std::uint8_t* from, const float* scale) {
  const FloatVector code = load_codes(from);
  const FloatVector square = hn::Mul(code, code);
  return times(hn::Mul(square, square), *scale);
}

using BlockFloats = std::array<float, kMomentBlock>;
using BlockNoise = std::array<std::uint32_t, kMomentBlock>;

HWY_INLINE void store_weight(FloatVector x, const std::uint32_t* /*noise*/, float* to) {
  hn::StoreU(x, Floats(), to);
}

// Adds 16 random bits below the last place, and cuts there.
HWY_INLINE void store_weight(FloatVector x, const std::uint32_t* noise, at::BFloat16* to) {
  const hn::Rebind<std::uint16_t, Floats> narrow;
  const WordVector low_bits = hn::And(hn::LoadU(Words(), noise), hn::Set(Words(), 0xFFFF));
  const WordVector bits = hn::ShiftRight<16>(hn::Add(hn::BitCast(Words(), x), low_bits));
  hn::StoreU(hn::DemoteTo(narrow, hn::BitCast(Ints(), bits)), narrow, reinterpret_cast<std::uint16_t*>(to));
}

// Rounds x >= 0 up or down to a whole number by 8 random bits.
HWY_INLINE FloatVector round_by(FloatVector x, WordVector byte, float largest) {
  const FloatVector offset = times(hn::Add(hn::ConvertTo(Floats(), hn::BitCast(Ints(), byte)), hn::Set(Floats(), 0.5F)), 0x1p-8F);
  return hn::Min(hn::Floor(hn::Add(x, offset)), hn::Set(Floats(), largest));
}

// Adding 1.5 * 2^23 leaves a small whole number in the low bits. ConvertTo and DemoteTo would check for overflow.
template <class Code>
HWY_INLINE void store_codes(FloatVector codes, Code* to) {
  const hn::Rebind<std::uint8_t, Floats> narrow;
  const WordVector bits = hn::BitCast(Words(), hn::Add(codes, hn::Set(Floats(), 0x1.8p23F)));
  hn::StoreU(hn::TruncateTo(narrow, bits), narrow, reinterpret_cast<std::uint8_t*>(to));
}

// The updated moments of a block before they are rounded.
struct FreshMoments {
  BlockFloats first;
  BlockFloats root;  // of the second moment
  BlockNoise noise;
  float largest_first;
  float largest_root;
};

template <class Weight, class First, class Second>
HWY_INLINE void update_moments(const AdamWBlock<Weight, First, Second>& block, const AdamWStep& step, FreshMoments& fresh) {
  const Floats d;
  FloatVector largest_first = hn::Set(d, kLeastMomentRange);
  FloatVector largest_root = largest_first;
  for (std::int64_t i = 0; i < kMomentBlock; i += kWidth) {
    const FloatVector gradient = load_floats(d, block.gradient + i);
    const FloatVector first =
        hn::Add(times(load_moment(block.first + i, block.first_scale), step.beta1), times(gradient, step.first_gain));
    const FloatVector second = hn::Add(times(load_moment(block.second + i, block.second_scale), step.beta2),
                                       times(hn::Mul(gradient, gradient), step.second_gain));
    const FloatVector root = hn::Sqrt(second);
    hn::StoreU(first, d, &fresh.first[i]);
    hn::StoreU(root, d, &fresh.root[i]);
    largest_first = hn::Max(largest_first, hn::Abs(first));
    largest_root = hn::Max(largest_root, root);
    if constexpr (std::is_same_v<First, float>) {
      hn::StoreU(first, d, block.first + i);
      hn::StoreU(second, d, block.second + i);
    }
  }
  fresh.largest_first = hn::GetLane(hn::MaxOfLanes(d, largest_first));
  fresh.largest_root = hn::GetLane(hn::MaxOfLanes(d, largest_root));
}

HWY_INLINE void draw_noise(std::uint32_t index, std::uint64_t key, BlockNoise& noise) {
  for (std::int64_t i = 0; i < kMomentBlock; i += kWidth) {
    hn::StoreU(random_bits(Words(), index + static_cast<std::uint32_t>(i), key), Words(), &noise[i]);
  }
}

template <class Weight>
HWY_INLINE void update_weights(const FreshMoments& fresh, const AdamWStep& step, Weight* weights) {
  const Floats d;
  for (std::int64_t i = 0; i < kMomentBlock; i += kWidth) {
    const FloatVector divisor = hn::Add(times(hn::LoadU(d, &fresh.root[i]), step.root_correction), hn::Set(d, step.eps));
    const FloatVector direction = hn::Div(hn::LoadU(d, &fresh.first[i]), divisor);
    const FloatVector weight = hn::Sub(times(load_floats(d, weights + i), step.shrink), times(direction, step.step_size));
    store_weight(weight, &fresh.noise[i], weights + i);
  }
}

template <class Block>
HWY_INLINE void quantize_moments(const FreshMoments& fresh, const Block& block) {
  const float first_unit = fresh.largest_first / (kLargestFirstCode * kLargestFirstCode);
  const float root_unit = fresh.largest_root / (kLargestSecondCode * kLargestSecondCode);
  *block.first_scale = first_unit;
  *block.second_scale = root_unit * root_unit;
  const float per_first_unit = 1 / first_unit;
  const float per_root_unit = 1 / root_unit;
  for (std::int64_t i = 0; i < kMomentBlock; i += kWidth) {
    const WordVector noise = hn::LoadU(Words(), &fresh.noise[i]);
    const FloatVector first = hn::LoadU(Floats(), &fresh.first[i]);
    const FloatVector magnitude = round_by(hn::Sqrt(times(hn::Abs(first), per_first_unit)),
                                           hn::And(hn::ShiftRight<16>(noise), hn::Set(Words(), 0xFF)), kLargestFirstCode);
    store_codes(hn::CopySignToAbs(magnitude, first), block.first + i);
    const FloatVector second = round_by(hn::Sqrt(times(hn::LoadU(Floats(), &fresh.root[i]), per_root_unit)),
                                        hn::ShiftRight<24>(noise), kLargestSecondCode);
    store_codes(hn::Max(second, hn::Set(Floats(), 1)), block.second + i);
  }
}

// Several short loops: in one long loop the processor would wait for the square roots and the division.
template <class Weight, class First, class Second>
HWY_INLINE void update_block(const AdamWBlock<Weight, First, Second> block, const AdamWStep& step) {
  FreshMoments fresh;  // NOLINT(cppcoreguidelines-pro-type-member-init): the loops fill it
  update_moments(block, step, fresh);
  draw_noise(block.index, step.key, fresh.noise);
  update_weights(fresh, step, block.weight);
  if constexpr (!std::is_same_v<First, float>) {
    quantize_moments(fresh, block);
  }
}

template <class T>
std::array<T, kMomentBlock> padded(const T* from, std::int64_t count) {
  std::array<T, kMomentBlock> values{};
  std::copy_n(from, count, values.begin());
  return values;
}

// Updates the last block of a row, which has only `count` elements.
template <class Block>
void update_short_block(const Block& block, std::int64_t count, const AdamWStep& step) {
  auto weight = padded(block.weight, count);
  const auto gradient = padded(block.gradient, count);
  auto first = padded(block.first, count);
  auto second = padded(block.second, count);
  update_block(
      Block{weight.data(), gradient.data(), first.data(), second.data(), block.first_scale, block.second_scale, block.index},
      step);
  std::copy_n(weight.begin(), count, block.weight);
  std::copy_n(first.begin(), count, block.first);
  std::copy_n(second.begin(), count, block.second);
}

template <class Weight, class First, class Second>
void update_rows(const AdamWMatrix& matrix, const AdamWStep step, std::int64_t begin, std::int64_t end) {
  const std::int64_t columns = matrix.columns;
  const bool has_scales = matrix.first_scales != nullptr;
  std::int64_t number = begin * ((columns + kMomentBlock - 1) / kMomentBlock);
  for (std::int64_t row = begin; row < end; ++row) {
    for (std::int64_t column = 0; column < columns; column += kMomentBlock, ++number) {
      const std::int64_t at = (row * columns) + column;
      const AdamWBlock<Weight, First, Second> block{
          .weight = static_cast<Weight*>(matrix.weight) + at,
          .gradient = static_cast<const Weight*>(matrix.gradient) + at,
          .first = static_cast<First*>(matrix.first) + at,
          .second = static_cast<Second*>(matrix.second) + at,
          .first_scale = has_scales ? matrix.first_scales + number : nullptr,
          .second_scale = has_scales ? matrix.second_scales + number : nullptr,
          .index = static_cast<std::uint32_t>(step.index.first + (row * step.index.row_stride) + column)};
      if (column + kMomentBlock <= columns) {
        update_block(block, step);
      } else {
        update_short_block(block, columns - column, step);
      }
    }
  }
}

template <class Weight>
void update_rows_of(const AdamWMatrix& matrix, const AdamWStep& step, std::int64_t begin, std::int64_t end) {
  if (matrix.first_scales != nullptr) {
    update_rows<Weight, std::int8_t, std::uint8_t>(matrix, step, begin, end);
  } else {
    update_rows<Weight, float, float>(matrix, step, begin, end);
  }
}

void update_any_rows(const AdamWMatrix& matrix, const AdamWStep& step, std::int64_t begin, std::int64_t end) {
  if (matrix.is_bfloat16) {
    update_rows_of<at::BFloat16>(matrix, step, begin, end);
  } else {
    update_rows_of<float>(matrix, step, begin, end);
  }
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(update_any_rows);

void adamw_rows(const AdamWMatrix& matrix, const AdamWStep& step, std::int64_t begin, std::int64_t end) {
  HWY_DYNAMIC_DISPATCH(update_any_rows)(matrix, step, begin, end);
}

}  // namespace rhea::ops::cpu
#endif
