// The inner loops of attention for one key-value head and query heads that share it, in fp32 registers whatever the
// tensors hold. No tensors here: each file is compiled once per instruction set and picked when it runs.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

// Block sizes, the same for every instruction set.
inline constexpr int kPanel = 16;      // columns of a packed panel; every other size is a multiple of it
inline constexpr int kBlock = 64;      // queries of a block
inline constexpr int kKeyBlock = 128;  // keys of a block in backward
inline constexpr int kChunk = 128;     // keys that forward looks at before it rescales

// Scores are finite, so this maximum says that no key was seen.
inline constexpr float kNoScore = -1e30F;

constexpr std::int64_t padded(std::int64_t n, std::int64_t multiple) {
  return (n + multiple - 1) / multiple * multiple;
}

// What turns a query's sums into its softmax.
struct SoftmaxTotal {
  float inverse;      // multiplies the weighted sum of values
  float log_sum_exp;  // to base 2
};

// `largest`: the largest score times log2(e). `sum`: of the exponentials, relative to that. Compiled only once, so that all
// kernels get the same bits.
SoftmaxTotal total_with_sink(float largest, float sum, float sink);

// Row t of head h is the head_dim elements at data + t * row_stride + h * head_stride.
template <class T>
struct HeadRows {
  T* data = nullptr;
  std::int64_t row_stride = 0;
  std::int64_t head_stride = 0;
};

// Narrows causal attention to a token's ancestors in a tree: query t sees key s <= t if first_keys[t] <= s and t < key_ends[s].
// All null: no tree. document_starts must then be a lower bound of first_keys.
struct TreeMask {
  const std::int32_t* first_keys = nullptr;  // [seq]
  const std::int32_t* key_ends = nullptr;    // [seq, padded with zeros to a multiple of kChunk]
  const std::int32_t* panel_ends = nullptr;  // the largest of each kPanel key_ends
};

template <class T>
struct AttentionForward {
  std::int64_t seq = 0, head_dim = 0, group = 1;  // group: query heads a key-value head
  HeadRows<const T> query, key, value;
  HeadRows<T> output;
  float* log_sum_exp = nullptr;                   // [group, seq], to base 2: of the scores times log2(e)
  const std::int32_t* document_starts = nullptr;  // [seq] or null
  float* packed = nullptr;                        // [attention_head_floats() * 2]: keys and values
  TreeMask tree = {};
  std::int64_t first_query = 0;  // the token of row 0 of query and output; earlier tokens have only keys and values
  const float* sinks = nullptr;  // [group] or null
};

// Of one query head.
template <class T>
struct AttentionBackward {
  std::int64_t seq = 0, head_dim = 0;
  HeadRows<const T> query, key, value, output, grad_output;
  HeadRows<T> grad_query;
  float* key_value_sums = nullptr;  // out, [attention_head_floats() * 2]: the gradients of key and value, by block of keys
  float* packed = nullptr;          // [attention_backward_packed()]
  const float* log_sum_exp = nullptr;
  const std::int32_t* document_starts = nullptr;
  TreeMask tree = {};
  std::int64_t first_query = 0;  // blocks of queries before it are skipped
};

// A pass may run whole or in parts. Every sum has the same order either way, so the results are bitwise identical.
struct AttentionPart {
  enum class Kind {
    kWhole,
    kPack,     // packs kChunk tokens from `first`; precedes the other parts
    kKeys,     // backward: the gradients of kKeyBlock keys and values from `first`; saves the gradients of their scores
    kQueries,  // kBlock queries from `first`. Backward: adds what the saved keys contribute, which must come in ascending order
  };
  Kind kind = Kind::kWhole;
  std::int64_t first = 0;
  std::int64_t head = 0;   // forward: within the group
  float* saved = nullptr;  // backward: attention_backward_saved() floats for each block of the keys [first_saved, end_saved)
  std::int64_t first_saved = 0, end_saved = 0;
};
static_assert(kChunk == kKeyBlock);

// Sizes in floats. All buffers are aligned to 64 bytes.
constexpr std::int64_t attention_head_floats(std::int64_t seq, std::int64_t head_dim) {
  return padded(seq, kChunk) * padded(head_dim, kPanel);
}
constexpr std::int64_t attention_forward_scratch(std::int64_t head_dim) {
  return padded(head_dim, kPanel) * 2 * (kChunk + kBlock);
}
constexpr std::int64_t attention_backward_scratch(std::int64_t head_dim) {
  return (4 * padded(head_dim, kPanel) + std::int64_t{3} * kBlock) * kKeyBlock;
}
constexpr std::int64_t attention_backward_packed(std::int64_t seq, std::int64_t head_dim) {
  return 5 * attention_head_floats(seq, head_dim) + 2 * padded(seq, kKeyBlock);
}
constexpr std::int64_t attention_backward_saved(std::int64_t seq, std::int64_t head_dim) {
  return (padded(head_dim, kPanel) + padded(seq, kBlock)) * kKeyBlock;
}

// T is float or at::BFloat16.
template <class T>
void attention_forward(const AttentionForward<T>& problem, const AttentionPart& part, float* scratch);
template <class T>
void attention_backward(const AttentionBackward<T>& problem, const AttentionPart& part, float* scratch);

// Adds the key_value_sums of another query head; `count` is a multiple of kPanel.
void attention_add_sums(const float* from, std::int64_t count, float* to);

// The gradients of the kKeyBlock keys and values from `first`, out of the sums of all their query heads.
template <class T>
struct KeyValueGradients {
  std::int64_t seq = 0, head_dim = 0, first = 0;
  const float* sums = nullptr;
  HeadRows<T> grad_key, grad_value;
};
template <class T>
void attention_write_key_values(const KeyValueGradients<T>& gradients);

}  // namespace rhea::ops::cpu
