#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/int16_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/int16/chunk-inl.h"
#include "rhea/ops/cpu/int16_kernels.h"

#include <algorithm>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
#if HWY_TARGET == HWY_SCALAR

const Int16Kernels* int16_kernels_of(bool /*allows_vnni*/) {
  return nullptr;
}

#else

// A tile is stored as [groups of 32, kRows, 32].
constexpr int kRows = HWY_TARGET == HWY_AVX3 ? 12 : 6;

// The largest magnitude and the sum of squares, in each lane.
struct Magnitudes {
  HWY_INLINE Magnitudes() : largest(hn::Zero(Lanes())), squares(hn::Zero(Lanes())) {}
  Floats largest, squares;

  HWY_INLINE void add(Floats x) {
    largest = hn::Max(largest, hn::Abs(x));
    squares = hn::MulAdd(x, x, squares);
  }

  // Returns the smallest step that keeps the values in int16 and their norm, after rounding, below sqrt(2^31) = 46341.
  HWY_INLINE Floats step() const {
    const Lanes d;
    static_assert(kMaxDepth <= 324, "18 must bound its square root");
    const auto squares_fit = hn::And(hn::Gt(largest, hn::Set(d, 1e-15F)), hn::Lt(largest, hn::Set(d, 1e15F)));
    const Floats by_norm = hn::IfThenElse(squares_fit, hn::Mul(hn::Sqrt(squares), hn::Set(d, 1 / 46300.0F)),
                                          hn::Mul(largest, hn::Set(d, 18 / 46300.0F)));
    return hn::IfThenElse(hn::IsNaN(squares), squares, hn::Max(by_norm, hn::Mul(largest, hn::Set(d, 1 / 32767.0F))));
  }
};

HWY_INLINE void store_steps(Floats low, Floats high, std::int16_t* out) {
#if HWY_TARGET == HWY_AVX2
  const __m256i interleaved = _mm256_packs_epi32(nearest_step(low).raw, nearest_step(high).raw);
  hn::StoreU(Pairs{_mm256_permute4x64_epi64(interleaved, _MM_SHUFFLE(3, 1, 2, 0))}, PairLanes(), out);
#else
  const hn::Rebind<std::int16_t, Lanes> narrow;
  hn::StoreU(hn::DemoteTo(narrow, nearest_step(low)), narrow, out);
  hn::StoreU(hn::DemoteTo(narrow, nearest_step(high)), narrow, out + kLanes);
#endif
}

// Quantizes `depth` values into groups of 32 that lie group_stride apart, and returns their step.
HWY_INLINE float quantize_block(const float* x, std::int64_t depth, std::int16_t* out, std::int64_t group_stride) {
  const Lanes d;
  constexpr std::int64_t kAhead = 1024;
  Magnitudes even, odd;
  for (std::int64_t k = 0; k < depth; k += 2 * kLanes) {
    even.add(hn::LoadU(d, x + k));
    odd.add(hn::LoadU(d, x + k + kLanes));
  }
  even.largest = hn::MaxOfLanes(d, hn::Max(even.largest, odd.largest));
  even.squares = hn::SumOfLanes(d, hn::Add(even.squares, odd.squares));
  const Floats step = even.step(), factor = reciprocal_or_zero(step);
  for (std::int64_t k = 0; k < depth; k += kGroup, out += group_stride) {
#pragma GCC unroll 8
    for (std::int64_t i = 0; i < kGroup; i += 2 * kLanes) {
      hwy::Prefetch(x + k + i + kAhead);
      store_steps(hn::Mul(hn::LoadU(d, x + k + i), factor), hn::Mul(hn::LoadU(d, x + k + i + kLanes), factor), out + i);
    }
  }
  return hn::GetLane(step);
}

// The last block may be short. Its groups of zeros are neither packed nor multiplied.
HWY_INLINE std::int64_t depth_of_block(const InnerRange& range, std::int64_t block) {
  return (values_in_block(range, block) + kGroup - 1) / kGroup * kGroup;
}

void pack_tile(const float* x, std::int64_t stride, std::int64_t count, const InnerRange& range, Int16Operand out) {
  alignas(64) float padded[kMaxDepth];
  for (std::int64_t row = 0; row < kRows; ++row) {
    for (std::int64_t block = 0; block < range.blocks; ++block) {
      const std::int64_t size = row < count ? values_in_block(range, block) : 0;
      const float* from = size > 0 ? x + row * stride + range.first + block * range.depth : x;
      const std::int64_t depth = depth_of_block(range, block);
      if (size < depth) {
        std::fill(std::copy_n(from, size, padded), padded + depth, 0.0F);
        from = padded;
      }
      out.scales[block * kRows + row] =
          quantize_block(from, depth, out.steps + block * range.depth * kRows + row * kGroup, kRows * kGroup);
    }
  }
}

HWY_INLINE std::int64_t in_whole_panels(std::int64_t columns) {
  return (columns + kPanel - 1) / kPanel * kPanel;
}

// Rows are read in pieces that are too short for the hardware prefetcher.
HWY_INLINE void prefetch_row(const WeightRows& weight, std::int64_t row, std::int64_t first, std::int64_t count) {
  const std::uint8_t* from = weight.data + (row * weight.stride) + (weight.stride * first / weight.columns);
  const std::int64_t bytes = weight.stride * count / weight.columns;
  for (std::int64_t i = 0; i < bytes; i += 64) {
    hwy::Prefetch(from + i);
  }
}

void pack_weight_rows(const WeightRows& weight, const WeightKernels& reader, std::int64_t first, std::int64_t count,
                      const InnerRange& range, Int16Operand out) {
  alignas(64) float values[kLanes][kMaxDepth];
  alignas(64) std::int16_t steps[kLanes][kMaxDepth];
  for (std::int64_t column = 0; column < in_whole_panels(count); column += kLanes) {
    for (std::int64_t block = 0; block < range.blocks; ++block) {
      const std::int64_t depth = depth_of_block(range, block);
      for (std::int64_t i = 0; i < kLanes; ++i) {
        const std::int64_t size = column + i < count ? values_in_block(range, block) : 0;
        if (size > 0) {
          reader.unpack_floats(weight.data + (first + column + i) * weight.stride, range.first + block * range.depth, size,
                               values[i]);
        }
        std::fill(values[i] + size, values[i] + depth, 0.0F);
      }
      for (std::int64_t i = 0; i < kLanes; ++i) {
        prefetch_row(weight, first + column + kLanes + i, range.first + block * range.depth, depth);
        out.scales[block * kChunk + column + i] = quantize_block(values[i], depth, steps[i], kGroup);
      }
      std::int16_t* to = column_start(out, range, column, block);
      for (std::int64_t k = 0; k < depth; k += 8) {
        Words pairs[4];
        load_transposed(reinterpret_cast<const std::uint8_t*>(steps[0] + k), sizeof(steps[0]), pairs);
#pragma GCC unroll 4
        for (std::int64_t i = 0; i < 4; ++i) {
          hn::StoreU(hn::BitCast(PairLanes(), pairs[i]), PairLanes(), to + (k + 2 * i) * kPanel);
        }
      }
    }
  }
}

// Quantizes kLanes columns of values [depth, kChunk], and returns their steps.
HWY_INLINE Floats quantize_columns(const float* values, std::int64_t depth, std::int16_t* to) {
  const Lanes d;
  Magnitudes even, odd;
  for (std::int64_t k = 0; k < depth; k += 2) {
    even.add(hn::Load(d, values + k * kChunk));
    odd.add(hn::Load(d, values + (k + 1) * kChunk));
  }
  even.largest = hn::Max(even.largest, odd.largest);
  even.squares = hn::Add(even.squares, odd.squares);
  const Floats step = even.step(), factor = reciprocal_or_zero(step);
  for (std::int64_t k = 0; k < depth; k += 2) {
    const auto low = nearest_step(hn::Mul(hn::Load(d, values + k * kChunk), factor));
    const auto high = nearest_step(hn::Mul(hn::Load(d, values + (k + 1) * kChunk), factor));
    hn::StoreU(as_pairs(low, high), PairLanes(), to + k * kPanel);
  }
  return step;
}

void pack_weight_columns(const WeightRows& weight, const WeightKernels& reader, std::int64_t first, std::int64_t count,
                         const InnerRange& range, Int16Operand out) {
  constexpr std::int64_t kRowsAhead = 16;
  const std::int64_t ahead = kRowsAhead * weight.stride + weight.stride * first / weight.columns;
  const std::int64_t bytes = std::min(weight.stride * count / weight.columns, 4 * kChunk);
  alignas(64) float values[kMaxDepth][kChunk];
  for (std::int64_t block = 0; block < range.blocks; ++block) {
    const std::int64_t size = values_in_block(range, block);
    const std::int64_t depth = depth_of_block(range, block);
    for (std::int64_t k = 0; k < size; ++k) {
      const std::uint8_t* row = weight.data + (range.first + block * range.depth + k) * weight.stride;
      for (std::int64_t i = 0; i <= bytes; i += 64) {
        __builtin_prefetch(row + ahead + i, 0, 2);  // to L2: rows a power of two apart share a few sets of L1
      }
      reader.unpack_floats(row, first, count, values[k]);
    }
    for (std::int64_t k = 0; k < depth; ++k) {
      std::fill(values[k] + (k < size ? count : 0), values[k] + kChunk, 0.0F);
    }
    for (std::int64_t column = 0; column < in_whole_panels(count); column += kLanes) {
      const Floats step = quantize_columns(values[0] + column, depth, column_start(out, range, column, block));
      hn::StoreU(step, Lanes(), out.scales + block * kChunk + column);
    }
  }
}

// Advances by `step` bytes for each pair of the inner dimension.
struct SpreadPrefetch {
  const char* next;
  std::int64_t step;
};

// Adds the product of one block of a tile and a panel to the first `count` rows of sums [kRows, kChunk], or a few more.
template <bool vnni, int rows = kRows>
HWY_NOINLINE void add_block(Int16Operand tile, Int16Operand panel, std::int64_t depth, std::int64_t count, SpreadPrefetch ahead,
                            float* sums) {
  if constexpr (constexpr int kFewer = rows - kRows / 3; kFewer > 0) {
    if (count <= kFewer) {
      return add_block<vnni, kFewer>(tile, panel, depth, count, ahead, sums);
    }
  }
  const Lanes d;
  constexpr std::int64_t kAhead = 1024;       // tiles come from the last-level cache, one after the other
  constexpr std::int64_t kPanelAhead = 2048;  // those of a PackedWeight come from memory
  PairAccumulators<vnni, 2 * rows> products;
  const std::int16_t* b = panel.steps;
  for (const std::int16_t* a = tile.steps; a < tile.steps + depth * kRows; a += kRows * kGroup) {
#pragma GCC unroll 16
    for (std::int64_t k = 0; k < kGroup; k += 2, b += 2 * kPanel) {
      prefetch<sizeof(*a) * 2 * kRows>(reinterpret_cast<const std::uint8_t*>(a + k * kRows + kAhead));
      prefetch<sizeof(*b) * 2 * kPanel>(reinterpret_cast<const std::uint8_t*>(b + kPanelAhead));
      __builtin_prefetch(ahead.next, 0, 2);
      ahead.next += ahead.step;
      const Pairs left = hn::LoadU(PairLanes(), b), right = hn::LoadU(PairLanes(), b + kPanel);
#pragma GCC unroll 12
      for (int i = 0; i < rows; ++i) {
        const Pairs x = broadcast_pair(a + i * kGroup + k);
        products.add(2 * i, left, x);
        products.add(2 * i + 1, right, x);
      }
    }
  }
#pragma GCC unroll 24
  for (int i = 0; i < 2 * rows; ++i) {
    float* to = sums + i / 2 * kChunk + i % 2 * kLanes;
    const Floats scale = hn::Mul(hn::Set(d, tile.scales[i / 2]), hn::LoadU(d, panel.scales + i % 2 * kLanes));
    hn::StoreU(hn::MulAdd(hn::ConvertTo(d, products.total(i)), scale, hn::LoadU(d, to)), d, to);
  }
}

template <bool vnni>
void multiply_chunk(Int16Operand tile, Int16Operand chunk, const InnerRange& range, const TileTerm& term,
                    const TileTarget& target, Prefetcher& prefetcher) {
  alignas(64) float sums[kRows][kChunk];
  for (std::int64_t column = 0; column < target.columns; column += kPanel) {
    for (std::int64_t row = 0; row < target.rows; ++row) {
      prefetch<kPanel * sizeof(float)>(reinterpret_cast<const std::uint8_t*>(target.data + row * target.stride + column));
    }
    write_term<kRows, kPanel / kLanes, kChunk>(term, target.rows, column, sums[0]);
  }
  SpreadPrefetch ahead{reinterpret_cast<const char*>(sums), 0};
  if (target.ahead != nullptr) {
    ahead = {target.ahead, (4 * kPanel + target.ahead_parts - 1) / target.ahead_parts};
  }
  // A block of the tile stays in the L1 cache for all panels.
  for (std::int64_t block = 0; block < range.blocks; ++block) {
    for (std::int64_t column = 0; column < target.columns; column += kPanel) {
      prefetcher.advance();
      add_block<vnni>({tile.steps + block * range.depth * kRows, tile.scales + block * kRows},
                      {column_start(chunk, range, column, block), chunk.scales + block * kChunk + column},
                      depth_of_block(range, block), target.rows, ahead, sums[0] + column);
      ahead.next += ahead.step * range.depth / 2;
    }
  }
  for (std::int64_t row = 0; row < target.rows; ++row) {
    store_row(sums[row], target.columns, target.accumulate, target.data + row * target.stride);
  }
}

const Int16Kernels* int16_kernels_of(bool allows_vnni) {
  static constexpr Int16Kernels kPortable{kRows, kPanel, pack_tile, pack_weight_rows, pack_weight_columns, multiply_chunk<false>};
  static constexpr Int16Kernels kVnni{
      kRows, kPanel, pack_tile, pack_weight_rows, pack_weight_columns, multiply_chunk<kHasVnniForm>};
  return allows_vnni && runs_vnni() ? &kVnni : &kPortable;
}

#endif
// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(int16_kernels_of);

const Int16Kernels* int16_kernels(bool allows_vnni) {
  return HWY_DYNAMIC_DISPATCH(int16_kernels_of)(allows_vnni);
}

}  // namespace rhea::ops::cpu
#endif
