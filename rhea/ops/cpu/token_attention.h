// Attention of a few new tokens that reads the KV cache in place, once for all query heads of a group.
//
// Every sum has the order of attention_forward.cpp. So in fp32 a token's output is bitwise the same whether it is prefilled,
// decoded or part of a draft.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>
#include <span>

namespace rhea::ops::cpu {

// head_dim is a multiple of this.
inline constexpr std::int64_t kTokenHeadMultiple = 16;

// One key-value head of one sequence. T is float or at::BFloat16.
template <class T>
struct TokenAttention {
  std::int64_t tokens = 0;
  std::int64_t queries = 0;  // the last of the tokens
  std::int64_t heads = 0;    // query heads
  std::int64_t head_dim = 0;
  std::int64_t window = 0;   // as in paged_attention()
  const T* query = nullptr;  // [queries, heads, head_dim], queries query_stride apart
  T* output = nullptr;       // likewise
  std::int64_t query_stride = 0;
  const T *keys = nullptr, *values = nullptr;  // [tokens, head_dim], rows row_stride apart
  std::int64_t row_stride = 0;
  const std::int32_t* slots = nullptr;  // [tokens]: the row of each token; null: consecutive rows
  const float* sinks = nullptr;         // [heads] or null
};

// Runs them in one parallel region. All have the same number of heads.
void attend_tokens(std::span<const TokenAttention<float>> problems);
void attend_tokens(std::span<const TokenAttention<at::BFloat16>> problems);

}  // namespace rhea::ops::cpu
