#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/weight_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/blocks-inl.h"
#include "rhea/ops/cpu/weight_kernels.h"

#include <algorithm>
#include <array>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

template <class T>
HWY_INLINE void store_group(const Group& group, T* out) {
#pragma GCC unroll 8
  for (int v = 0; v < kVectors; ++v) {
    store_floats(Lanes(), group.vectors[v], out + v * kLanes);
  }
}

template <GgmlType type, class T>
void unpack(const std::uint8_t* row, std::int64_t first, std::int64_t count, T* out) {
  const std::int64_t begin = first / kGroup, groups = count / kGroup, rest = count % kGroup;
  for (std::int64_t i = 0; i < groups; ++i) {
    store_group(unpack_group<type>(row, begin + i), out + i * kGroup);
  }
  if constexpr (is_plain<type>) {
    if (rest > 0) {
      T last[kGroup];
      store_group(unpack_last_group<type>(row, begin + groups, rest), last);
      std::copy_n(last, rest, out + groups * kGroup);
    }
  }
}

// A register tile is kTileWeights rows of the weight by at most kMaxTileX rows of x. Quantized types normally go to
// quantized_kernels.h, so larger tiles for them would only cost compile time.
constexpr int kTileWeights = 4;
template <GgmlType type>
constexpr int kMaxTileX = !is_plain<type> || HWY_TARGET == HWY_SCALAR ? 1
                          : HWY_TARGET == HWY_AVX3                    ? 6
                                                                      : 3;

// Writes the sum of each vector's lanes to out[0..3].
HWY_INLINE void store_lane_sums(Floats a, Floats b, Floats c, Floats e, float* out) {
#if HWY_TARGET == HWY_SCALAR
  std::ranges::copy(std::array{hn::GetLane(a), hn::GetLane(b), hn::GetLane(c), hn::GetLane(e)}, out);
#else
  const Lanes d;
  const Floats ac = hn::Add(hn::InterleaveLower(d, a, c), hn::InterleaveUpper(d, a, c));
  const Floats be = hn::Add(hn::InterleaveLower(d, b, e), hn::InterleaveUpper(d, b, e));
  alignas(64) float blocks[kLanes];
  hn::Store(hn::Add(hn::InterleaveLower(d, ac, be), hn::InterleaveUpper(d, ac, be)), d, blocks);
  const hn::Full128<float> four;
  auto sums = hn::Load(four, blocks);
#pragma GCC unroll 4
  for (int i = 4; i < kLanes; i += 4) {
    sums = hn::Add(sums, hn::Load(four, blocks + i));
  }
  hn::StoreU(sums, four, out);
#endif
}

// One accumulator per output, so that a result does not depend on the tile's size.
template <int num_x>
struct Sums {
  Floats of[num_x][kTileWeights];

  HWY_INLINE Sums() {  // NOLINT(*-member-init)
#pragma GCC unroll 32
    for (int i = 0; i < num_x * kTileWeights; ++i) {
      of[i / kTileWeights][i % kTileWeights] = hn::Zero(Lanes());
    }
  }

  // Adds one vector of columns. Loading x first and then one weight at a time just fits the registers.
  template <GgmlType type>
  HWY_INLINE void add_vector(const std::uint8_t* const* rows, std::int64_t column, const float* x, std::int64_t x_stride) {
    Floats own[num_x];
#pragma GCC unroll 8
    for (int i = 0; i < num_x; ++i) {
      own[i] = hn::LoadU(Lanes(), x + i * x_stride + column);
    }
#pragma GCC unroll 4
    for (int j = 0; j < kTileWeights; ++j) {
      const Floats weight = load_plain<type>(rows[j], column);
#pragma GCC unroll 8
      for (int i = 0; i < num_x; ++i) {
        of[i][j] = hn::MulAdd(weight, own[i], of[i][j]);
      }
    }
  }

  HWY_INLINE void add_group(int j, const Group& weight, const float* x, std::int64_t x_stride) {
#pragma GCC unroll 8
    for (int v = 0; v < kVectors; ++v) {
#pragma GCC unroll 8
      for (int i = 0; i < num_x; ++i) {
        of[i][j] = hn::MulAdd(weight.vectors[v], hn::LoadU(Lanes(), x + i * x_stride + v * kLanes), of[i][j]);
      }
    }
  }
};

struct WeightTile {
  const std::uint8_t* rows[kTileWeights];  // past the end, the last row repeats
  std::int64_t width, columns;
  const std::uint8_t* prefetched;  // advances by prefetch_step per group, over all passes
  std::int64_t prefetch_step;
};

// Multiplies the tile with `count` rows of x, at most num_x.
template <GgmlType type, int num_x>
void multiply_tile(const WeightTile& tile, const float* x, std::int64_t x_stride, std::int64_t count, float* y,
                   std::int64_t y_stride) {
  if constexpr (num_x > 1) {
    if (count < num_x) {
      return multiply_tile<type, num_x - 1>(tile, x, x_stride, count, y, y_stride);
    }
  }
  const std::int64_t groups = tile.columns / kGroup, rest = tile.columns % kGroup;
  Sums<num_x> sums;
  for (std::int64_t g = 0; g < groups; ++g) {
    prefetch<kTileWeights * kGroup * ggml_block(type).bytes / ggml_block(type).elements>(tile.prefetched +
                                                                                         g * tile.prefetch_step);
    if constexpr (is_plain<type>) {
#pragma GCC unroll 1  // unrolled, GCC loads ahead and spills the accumulators
      for (std::int64_t k = g * kGroup; k < (g + 1) * kGroup; k += kLanes) {
        sums.template add_vector<type>(tile.rows, k, x, x_stride);
      }
    } else {
#pragma GCC unroll 4
      for (int j = 0; j < kTileWeights; ++j) {
        sums.add_group(j, unpack_group<type>(tile.rows[j], g), x + g * kGroup, x_stride);
      }
    }
  }
  if constexpr (is_plain<type>) {
    if (rest > 0) {
#pragma GCC unroll 4
      for (int j = 0; j < kTileWeights; ++j) {
        sums.add_group(j, unpack_last_group<type>(tile.rows[j], groups, rest), x + groups * kGroup, x_stride);
      }
    }
  }
  float partial[num_x][kTileWeights];
  const bool is_full = tile.width == kTileWeights;
#pragma GCC unroll 8
  for (int i = 0; i < num_x; ++i) {
    store_lane_sums(sums.of[i][0], sums.of[i][1], sums.of[i][2], sums.of[i][3], is_full ? y + i * y_stride : partial[i]);
  }
  for (int i = 0; !is_full && i < num_x; ++i) {
    std::copy_n(partial[i], tile.width, y + i * y_stride);
  }
}

template <GgmlType type>
void multiply(const WeightRows& weight, std::int64_t begin, std::int64_t end, const float* x, std::int64_t x_stride,
              std::int64_t count, float* y, std::int64_t y_stride) {
  constexpr std::int64_t kGroupBytes = kTileWeights * kGroup * ggml_block(type).bytes / ggml_block(type).elements;
  const std::int64_t passes = std::max<std::int64_t>(1, (count + kMaxTileX<type> - 1) / kMaxTileX<type>);
  const std::int64_t step = (count + passes - 1) / passes;
  WeightTile tile{
      .rows = {}, .width = 0, .columns = weight.columns, .prefetched = nullptr, .prefetch_step = kGroupBytes / passes};
  for (std::int64_t row = begin; row < end; row += kTileWeights) {
    for (int j = 0; j < kTileWeights; ++j) {
      tile.rows[j] = weight.data + std::min(row + j, end - 1) * weight.stride;
    }
    tile.width = std::min<std::int64_t>(kTileWeights, end - row);
    tile.prefetched = weight.data + (row + kTileWeights) * weight.stride;
    for (std::int64_t i = 0; i < count; i += step) {
      multiply_tile<type, kMaxTileX<type>>(tile, x + i * x_stride, x_stride, std::min(step, count - i), y + i * y_stride + row,
                                           y_stride);
      tile.prefetched += tile.prefetch_step * (weight.columns / kGroup);
    }
  }
}

template <GgmlType type>
constexpr WeightKernels kWeightKernels = {
    .unpack_floats = unpack<type, float>, .unpack_bfloat16s = unpack<type, at::BFloat16>, .multiply = multiply<type>};

const WeightKernels* weight_kernels_of(GgmlType type) {
  switch (type) {
    case GgmlType::kF32: return &kWeightKernels<GgmlType::kF32>;
    case GgmlType::kF16: return &kWeightKernels<GgmlType::kF16>;
    case GgmlType::kBF16: return &kWeightKernels<GgmlType::kBF16>;
    case GgmlType::kQ4_0: return &kWeightKernels<GgmlType::kQ4_0>;
    case GgmlType::kQ4_1: return &kWeightKernels<GgmlType::kQ4_1>;
    case GgmlType::kQ5_0: return &kWeightKernels<GgmlType::kQ5_0>;
    case GgmlType::kQ5_1: return &kWeightKernels<GgmlType::kQ5_1>;
    case GgmlType::kQ8_0: return &kWeightKernels<GgmlType::kQ8_0>;
    case GgmlType::kQ4_K: return &kWeightKernels<GgmlType::kQ4_K>;
    case GgmlType::kQ5_K: return &kWeightKernels<GgmlType::kQ5_K>;
    case GgmlType::kQ6_K: return &kWeightKernels<GgmlType::kQ6_K>;
    case GgmlType::kMXFP4: return &kWeightKernels<GgmlType::kMXFP4>;
  }
  return nullptr;
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(weight_kernels_of);

const WeightKernels& weight_kernels(GgmlType type) {
  return *HWY_DYNAMIC_DISPATCH(weight_kernels_of)(type);
}

}  // namespace rhea::ops::cpu
#endif
