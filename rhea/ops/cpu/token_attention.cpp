#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/token_attention.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/token_attention.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <numbers>
#include <vector>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Lanes = hn::CappedTag<float, kTokenHeadMultiple>;
using Floats = hn::Vec<Lanes>;
constexpr std::int64_t kLanes = hn::MaxLanes(Lanes());

// The products of a query with `count` keys at these offsets, times `factor`. Sums of several keys at once keep the
// multipliers busy.
template <int count, class T>
HWY_INLINE void multiply_keys(std::int64_t n, const T* query, const T* keys, const std::int64_t* offsets, float factor,
                              float* scores) {
  const Lanes d;
  Floats sums[count];
#pragma GCC unroll 8
  for (int key = 0; key < count; ++key) {
    sums[key] = hn::Zero(d);
  }
  for (std::int64_t i = 0; i < n; i += kLanes) {
    const Floats own = load_floats(d, query + i);
#pragma GCC unroll 8
    for (int key = 0; key < count; ++key) {
      sums[key] = hn::MulAdd(own, load_floats(d, keys + offsets[key] + i), sums[key]);
    }
  }
#pragma GCC unroll 8
  for (int key = 0; key < count; ++key) {
    scores[key] = factor * hn::GetLane(hn::SumOfLanes(d, sums[key]));
  }
}

// Scores to base 2 become 2^(score - largest).
PartWeights exponentials(std::int64_t n, float* scores) {
  const Lanes d;
  // Not -infinity, so that a token with such a score weighs nothing; NaN stays.
  const float most = std::max(*std::max_element(scores, scores + n), std::numeric_limits<float>::lowest());
  const Floats largest = hn::Set(d, most);
  Floats sums = hn::Zero(d);
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    const Floats power = exp2(d, hn::Sub(hn::LoadU(d, scores + i), largest));
    hn::StoreU(power, d, scores + i);
    sums = hn::Add(sums, power);
  }
  float sum = hn::GetLane(hn::SumOfLanes(d, sums));
  for (; i < n; ++i) {
    scores[i] = hn::GetLane(exp2(d, hn::Sub(hn::Set(d, scores[i]), largest)));
    sum += scores[i];
  }
  return {most, sum};
}

// to [columns] = the sum of rows [rows, columns], at these offsets, each times its weight.
template <std::int64_t columns, class T>
HWY_INLINE void sum_rows(std::int64_t rows, const float* weights, const T* from, const std::int64_t* offsets, float* to) {
  const Lanes d;
  constexpr int kParts = columns / kLanes;
  Floats sums[kParts];
#pragma GCC unroll 16
  for (int part = 0; part < kParts; ++part) {
    sums[part] = hn::Zero(d);
  }
  for (std::int64_t row = 0; row < rows; ++row) {
    const Floats weight = hn::Set(d, weights[row]);
#pragma GCC unroll 16
    for (int part = 0; part < kParts; ++part) {
      sums[part] = hn::MulAdd(weight, load_floats(d, from + offsets[row] + part * kLanes), sums[part]);
    }
  }
#pragma GCC unroll 16
  for (int part = 0; part < kParts; ++part) {
    hn::StoreU(sums[part], d, to + part * kLanes);
  }
}

template <class T>
void sum_rows(std::int64_t rows, const float* weights, std::int64_t columns, const T* from, const std::int64_t* offsets,
              float* to) {
  constexpr std::int64_t kWide = 64;
  std::int64_t i = 0;
  for (; i + kWide <= columns; i += kWide) {
    sum_rows<kWide>(rows, weights, from + i, offsets, to + i);
  }
  for (; i < columns; i += kTokenHeadMultiple) {
    sum_rows<kTokenHeadMultiple>(rows, weights, from + i, offsets, to + i);
  }
}

template <class T>
PartWeights attend(const TokenAttention<T>& p, float* sums) {
  const float factor = std::numbers::log2e_v<float> / std::sqrt(static_cast<float>(p.head_dim));
  float scores[kTokensPerPart];
  std::int64_t offsets[kTokensPerPart];
  for (std::int64_t i = 0; i < p.tokens; ++i) {
    offsets[i] = (p.slots != nullptr ? p.slots[i] : i) * p.row_stride;
  }
  constexpr int kKeys = 8;
  std::int64_t t = 0;
  for (; t + kKeys <= p.tokens; t += kKeys) {
    multiply_keys<kKeys>(p.head_dim, p.query, p.keys, offsets + t, factor, scores + t);
  }
  for (; t < p.tokens; ++t) {
    multiply_keys<1>(p.head_dim, p.query, p.keys, offsets + t, factor, scores + t);
  }
  const PartWeights weights = exponentials(p.tokens, scores);
  sum_rows(p.tokens, scores, p.head_dim, p.values, offsets, sums);
  return weights;
}

PartWeights attend_float(const TokenAttention<float>& problem, float* sums) {
  return attend(problem, sums);
}
PartWeights attend_bfloat16(const TokenAttention<at::BFloat16>& problem, float* sums) {
  return attend(problem, sums);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(attend_float);
HWY_EXPORT(attend_bfloat16);

template <>
PartWeights attend_part(const TokenAttention<float>& problem, float* sums) {
  return HWY_DYNAMIC_DISPATCH(attend_float)(problem, sums);
}
template <>
PartWeights attend_part(const TokenAttention<at::BFloat16>& problem, float* sums) {
  return HWY_DYNAMIC_DISPATCH(attend_bfloat16)(problem, sums);
}

template <class T>
void merge_parts(std::int64_t parts, const PartWeights* weights, std::int64_t head_dim, const float* sums, T* output) {
  float largest = weights[0].largest, sum = 0;
  for (std::int64_t part = 1; part < parts; ++part) {
    largest = std::max(largest, weights[part].largest);
  }
  std::vector<float> merged(static_cast<std::size_t>(head_dim));
  for (std::int64_t part = 0; part < parts; ++part) {
    const float factor = std::exp2(weights[part].largest - largest);
    sum += factor * weights[part].sum;
    for (std::int64_t i = 0; i < head_dim; ++i) {
      merged[i] += factor * sums[part * head_dim + i];
    }
  }
  for (std::int64_t i = 0; i < head_dim; ++i) {
    output[i] = merged[i] / sum;
  }
}
template void merge_parts(std::int64_t, const PartWeights*, std::int64_t, const float*, float*);
template void merge_parts(std::int64_t, const PartWeights*, std::int64_t, const float*, at::BFloat16*);

}  // namespace rhea::ops::cpu
#endif
