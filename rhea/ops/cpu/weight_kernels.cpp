#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/weight_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/blocks-inl.h"
#include "rhea/ops/cpu/weight_kernels.h"

#include <hwy/cache_control.h>

#include <algorithm>
#include <memory>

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

// One sum for each pair of rows, and enough of them at once to keep the multipliers busy.
template <int num_weights, int num_x>
struct Sums {
  HWY_INLINE Sums() {}  // NOLINT(*-use-equals-default,*-member-init): see Group
  Floats of[num_weights][num_x];

  HWY_INLINE void add(int j, const Group& weight, const float* x, std::int64_t x_stride) {
#pragma GCC unroll 8
    for (int v = 0; v < kVectors; ++v) {
#pragma GCC unroll 8
      for (int i = 0; i < num_x; ++i) {
        of[j][i] = hn::MulAdd(weight.vectors[v], hn::LoadU(Lanes(), x + i * x_stride + v * kLanes), of[j][i]);
      }
    }
  }
};

// Rows are short and several are read side by side, so the processor does not prefetch the next ones by itself. While the kernels
// go through some rows, they ask for as many bytes of those behind them.
template <std::int64_t bytes>
HWY_INLINE void prefetch(const std::uint8_t* from) {
  constexpr std::int64_t kCacheLine = 64;
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < bytes; i += kCacheLine) {
    hwy::Prefetch(from + i);
  }
}

// Rows [row, row + num_weights) of the weight; behind the last row it is taken again.
template <GgmlType type, int num_weights, int num_x>
HWY_INLINE void multiply_tile(const WeightRows& weight, std::int64_t row, std::int64_t last_row, const float* x,
                              std::int64_t x_stride, float* y, std::int64_t y_stride) {
  const Lanes d;
  constexpr std::int64_t kShare = num_weights * kGroup * ggml_block(type).bytes / ggml_block(type).elements;
  const std::uint8_t* next = weight.data + (row + num_weights) * weight.stride;
  const std::int64_t groups = weight.columns / kGroup, rest = weight.columns % kGroup;
  std::int64_t rows[num_weights];
  Sums<num_weights, num_x> sums;
#pragma GCC unroll 4
  for (int j = 0; j < num_weights; ++j) {
    rows[j] = std::min(row + j, last_row);
#pragma GCC unroll 8
    for (int i = 0; i < num_x; ++i) {
      sums.of[j][i] = hn::Zero(d);
    }
  }
  for (std::int64_t group = 0; group < groups; ++group) {
    prefetch<kShare>(next + group * kShare);
#pragma GCC unroll 4
    for (int j = 0; j < num_weights; ++j) {
      sums.add(j, unpack_group<type>(weight.data + rows[j] * weight.stride, group), x + group * kGroup, x_stride);
    }
  }
  if constexpr (is_plain<type>) {
    for (int j = 0; rest > 0 && j < num_weights; ++j) {
      sums.add(j, unpack_last_group<type>(weight.data + rows[j] * weight.stride, groups, rest), x + groups * kGroup, x_stride);
    }
  }
#pragma GCC unroll 4
  for (int j = 0; j < num_weights; ++j) {
#pragma GCC unroll 8
    for (int i = 0; i < num_x; ++i) {
      y[i * y_stride + rows[j]] = hn::GetLane(hn::SumOfLanes(d, sums.of[j][i]));
    }
  }
}

template <GgmlType type, int num_x>
void multiply(const WeightRows& weight, std::int64_t begin, std::int64_t end, const float* x, std::int64_t x_stride, float* y,
              std::int64_t y_stride) {
  constexpr int kTile = std::min(4, 8 / num_x);
  for (std::int64_t row = begin; row < end; row += kTile) {
    multiply_tile<type, kTile, num_x>(weight, row, end - 1, x, x_stride, y, y_stride);
  }
}

// A row of activations as integers of 16 bits: in each group of 32, steps of 1 / 32767 of the largest. To multiply those with the
// integers of a weight takes half the time that floats do, and an error of 2e-5 is nothing beside that of the weight itself.
class RoundedRow {
 public:
  RoundedRow(const float* x, std::int64_t columns)
      : steps_(std::make_unique_for_overwrite<std::int16_t[]>(static_cast<std::size_t>(columns))),
        groups_(std::make_unique_for_overwrite<GroupOfX[]>(static_cast<std::size_t>(columns / kGroup))) {
    for (std::int64_t i = 0; i < columns / kGroup; ++i) {
      groups_[i] = round(x + i * kGroup, steps_.get() + i * kGroup);
    }
  }

  // y = weight . x for rows [row, row + num_rows) of the weight; behind the last row it is taken again.
  template <GgmlType type, int num_rows>
  HWY_INLINE void multiply(const WeightRows& weight, std::int64_t row, std::int64_t last_row, float* y) const {
    constexpr GgmlBlock kBlock = ggml_block(type);
    constexpr std::int64_t kGroups = kBlock.elements / kGroup;
    const std::uint8_t *blocks[num_rows], *next = weight.data + (row + num_rows) * weight.stride;
    Sum sums[num_rows];
#pragma GCC unroll 4
    for (int j = 0; j < num_rows; ++j) {
      blocks[j] = weight.data + std::min(row + j, last_row) * weight.stride;
    }
    for (std::int64_t first = 0; first < weight.columns / kGroup; first += kGroups) {
      prefetch<num_rows * kBlock.bytes>(next);
      next += num_rows * kBlock.bytes;
#pragma GCC unroll 8  // the place of a group in its block is then known: with it, what its numbers are shifted by
      for (std::int64_t group = 0; group < kGroups; ++group) {
#pragma GCC unroll 4
        for (int j = 0; j < num_rows; ++j) {
          add_products<type>(unpack_scaled_group<type>(blocks[j], group), first + group, sums[j]);
        }
      }
#pragma GCC unroll 4
      for (int j = 0; j < num_rows; ++j) {
        blocks[j] += kBlock.bytes;
      }
    }
#pragma GCC unroll 4
    for (int j = 0; j < num_rows; ++j) {
      y[std::min(row + j, last_row)] = hn::GetLane(hn::SumOfLanes(SumLanes(), sums[j].products)) + sums[j].offsets;
    }
  }

 private:
  struct GroupOfX {
    float scale, sum;
  };
  using SumLanes = hn::CappedTag<float, 8>;
  struct Sum {
    HWY_INLINE Sum() : products(hn::Zero(SumLanes())) {}
    hn::Vec<SumLanes> products;
    float offsets = 0;
  };

  static GroupOfX round(const float* x, std::int16_t* steps) {
    const Lanes d;
    Floats largest = hn::Zero(d), sums = hn::Zero(d);
    for (int v = 0; v < kVectors; ++v) {
      const Floats own = hn::LoadU(d, x + v * kLanes);
      largest = hn::Max(largest, hn::Abs(own));
      sums = hn::Add(sums, own);
    }
    constexpr float kSteps = 32767;
    const float most = hn::GetLane(hn::MaxOfLanes(d, largest)), sum = hn::GetLane(hn::SumOfLanes(d, sums));
    const Floats factor = hn::Set(d, most > 1e-30F ? kSteps / most : 0);
    for (int v = 0; v < kVectors; ++v) {
      const auto rounded = hn::NearestInt(hn::Mul(hn::LoadU(d, x + v * kLanes), factor));
      hn::StoreU(hn::DemoteTo(hn::Rebind<std::int16_t, Lanes>(), rounded), hn::Rebind<std::int16_t, Lanes>(), steps + v * kLanes);
    }
    return {most / kSteps + 0 * sum, sum};  // 0 * sum: infinity and NaN in x make the result NaN
  }

  // Adds the products of a group of the weight and group i of x.
  template <GgmlType type>
  HWY_INLINE void add_products(const ScaledGroup& weight, std::int64_t i, Sum& sum) const {
    const hn::RebindToSigned<SumLanes> d;
    auto even = hn::Zero(d), odd = hn::Zero(d);  // of at most eight products in a lane: 8 * 4096 * 32767 fits
#pragma GCC unroll 4
    for (int v = 0; v < kIntegerVectors; ++v) {
      const Integers x = hn::LoadU(Integer(), steps_.get() + i * kGroup + v * kIntegers);
      Integers q = weight.q[v];
      if constexpr (type == GgmlType::kQ6_K) {
        q = hn::Mul(q, hn::Set(Integer(), weight.factors[v * kIntegers / 16]));  // at most 4096
      }
      even = hn::ReorderWidenMulAccumulate(d, q, x, even, odd);
    }
    const auto scale = hn::Set(SumLanes(), weight.scales.scale * groups_[i].scale);
    sum.products = hn::MulAdd(scale, hn::ConvertTo(SumLanes(), hn::Add(even, odd)), sum.products);
    if constexpr (has_offset<type>) {
      sum.offsets += weight.scales.offset * groups_[i].sum;
    }
  }

  std::unique_ptr<std::int16_t[]> steps_;
  std::unique_ptr<GroupOfX[]> groups_;
};

template <GgmlType type>
void multiply_row(const WeightRows& weight, std::int64_t begin, std::int64_t end, const float* x, std::int64_t /*x_stride*/,
                  float* y, std::int64_t /*y_stride*/) {
  constexpr int kTile = 4;
  const RoundedRow rounded(x, weight.columns);
  for (std::int64_t row = begin; row < end; row += kTile) {
    rounded.multiply<type, kTile>(weight, row, end - 1, y);
  }
}

// Without vectors, the sums of Q6_K would overflow 32 bits.
template <GgmlType type>
constexpr WeightKernels::Multiply kMultiplyRow = is_plain<type> || kIntegers == 1 ? multiply<type, 1> : multiply_row<type>;

template <GgmlType type>
constexpr WeightKernels kWeightKernels = {.unpack_floats = unpack<type, float>,
                                          .unpack_bfloat16s = unpack<type, at::BFloat16>,
                                          .multiply_1 = kMultiplyRow<type>,
                                          .multiply_4 = multiply<type, 4>,
                                          .multiply_8 = multiply<type, 8>};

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
