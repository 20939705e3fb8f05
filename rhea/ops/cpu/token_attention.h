// Attention of one new token over those in the cache, a head at a time. The tokens are cut into parts, so that threads can share
// a head, and heads that share keys and values find them in the processor's nearest cache. No tensors here: compiled once per
// instruction set, and picked when it runs.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

// head_dim is a multiple of this.
inline constexpr std::int64_t kTokenHeadMultiple = 16;
inline constexpr std::int64_t kTokensPerPart = 64;

template <class T>
struct TokenAttention {
  std::int64_t tokens = 0, head_dim = 0;       // at most kTokensPerPart tokens
  const T* query = nullptr;                    // [head_dim]
  const T *keys = nullptr, *values = nullptr;  // [tokens, head_dim], rows row_stride apart
  std::int64_t row_stride = 0;
  const std::int32_t* slots = nullptr;  // [tokens]: the row of each token; null: consecutive rows
};

// Each token weighs 2^(its score - the largest score of its part).
struct PartWeights {
  float largest = 0, sum = 0;
};

// T is float or at::BFloat16. The weighted sum of the values goes to `sums` [head_dim].
template <class T>
PartWeights attend_part(const TokenAttention<T>& problem, float* sums);

// The head's output [head_dim] from `parts` rows of sums [parts, head_dim].
template <class T>
void merge_parts(std::int64_t parts, const PartWeights* weights, std::int64_t head_dim, const float* sums, T* output);

}  // namespace rhea::ops::cpu
