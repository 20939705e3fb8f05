// Attention backward: probabilities are recomputed from the log-sum-exp (Dao et al. 2022, FlashAttention, algorithm 4).
//
// With P = softmax of the scores and D_i = grad_output_i . output_i:
//   grad_V = P^T grad_O,  dS = P o (grad_O V^T - D),  grad_Q = dS K / sqrt(d),  grad_K = dS^T Q / sqrt(d)
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/attention_backward.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/attention_tiles-inl.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include <array>
#include <cmath>
#include <numbers>
#include <utility>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

// A row of padding: its probabilities are 2^(0 - kPadding) = 0.
constexpr float kPadding = 1e30F;

template <class T, class Words>
class Backward {
  static constexpr int kWords = kRowWords<Words>;
  static constexpr int kKeyWords = kKeyBlock / Words::kElements;

 public:
  Backward(const AttentionBackward<T>& problem, float* scratch)
      : problem_(problem),
        panels_(padded(problem.head_dim, kPanel) / kPanel),
        rows_(padded(problem.seq, kKeyBlock)),
        scale_(1.0F / std::sqrt(static_cast<float>(problem.head_dim))) {
    const std::int64_t whole = rows_ * panels_ * kPanel, block = kKeyBlock * panels_ * kPanel;
    float* next = problem.packed;
    const auto take = [&next](std::int64_t count) { return std::exchange(next, next + count); };
    for (Tokens* tokens : {&queries_, &grad_outputs_}) {
      tokens->transposed = take(whole / Words::kElements);
      tokens->by_token = take(whole / Words::kElements);
    }
    grad_queries_ = take(whole);
    log_sum_exp_ = take(rows_);
    deltas_ = take(rows_);
    next = scratch;
    for (float** matrix : {&work_, &keys_, &values_, &keys_transposed_}) {
      *matrix = take(block / Words::kElements);
    }
    for (float** matrix : {&probabilities_, &grad_scores_, &grad_scores_by_key_}) {
      *matrix = take(kBlock * kKeyBlock / Words::kElements);
    }
    keep_grad_scores_at(grad_scores_by_key_);
  }

  void run(const AttentionPart& part) {
    switch (part.kind) {
      case AttentionPart::Kind::kWhole: return run_whole();
      case AttentionPart::Kind::kPack: return pack_queries(part.first);
      case AttentionPart::Kind::kKeys: return run_keys(part.first, saved_block(part, part.first));
      case AttentionPart::Kind::kQueries: return run_queries(part);
    }
  }

 private:
  // A matrix [tokens][head_dim] of one head as the right factor of products.
  struct Tokens {
    float* transposed = nullptr;  // [tokens / 16][words of head_dim][16]: summed over head_dim
    float* by_token = nullptr;    // [panels][words of tokens][16]: summed over tokens
  };

  // For each panel of a block of queries, the keys that it sees, relative to their block.
  using Seen = std::array<Visibility::Keys, kBlock / kPanel>;

  void run_whole() {
    for (std::int64_t t = 0; t < problem_.seq; t += kKeyBlock) {
      pack_queries(t);
    }
    for (std::int64_t key = 0; key < problem_.seq; key += kKeyBlock) {
      run_keys(key, /*saved=*/nullptr);
    }
    write_grad_queries(0, problem_.seq);
  }

  void pack_queries(std::int64_t first) {
    const std::int64_t end = std::min(first + kKeyBlock, problem_.seq);
    for (std::int64_t t = first; t < end; t += kBlock) {
      pack(problem_.query, t, queries_);
      pack(problem_.grad_output, t, grad_outputs_);
    }
    prepare_rows(first, end);
    std::fill_n(grad_queries_ + first * panels_ * kPanel, block_floats(), 0.0F);
  }

  // Without `saved`, also adds to the gradients of the queries.
  void run_keys(std::int64_t key, float* saved) {
    keys_transposed_ = saved != nullptr ? saved : keys_transposed_;
    prepare_keys(key);
    float* sums = problem_.key_value_sums + 2 * key * panels_ * kPanel;
    std::fill_n(sums, 2 * block_floats(), 0.0F);
    // Documents only ever start later, so no block of queries sees these keys after one that does not.
    for (std::int64_t query = first_query_of(key); may_see(query, key); query += kBlock) {
      if (saved != nullptr) {
        keep_grad_scores_at(saved_scores(saved, query));
      }
      if (has_wide_tiles(query, key)) {
        run_unmasked(query, sums, /*adds_to_queries=*/saved == nullptr);
        continue;
      }
      const Seen seen = make_tiles(query, key);
      add_to_keys_and_values(query, seen, sums);
      for (std::int64_t row = 0; saved == nullptr && row < kBlock; row += kPanel) {
        sum_over_keys(query + row, row, seen[row / kPanel]);
      }
    }
  }

  [[nodiscard]] bool has_wide_tiles(std::int64_t query, std::int64_t key) const {
    return kHasWideTiles<Words> && panels_ % kWide == 0 && is_unmasked(problem_, query, key);
  }

  void run_unmasked(std::int64_t query, float* sums, bool adds_to_queries) {
    const Lane d;
    const Vec factor = hn::Set(d, scale_ * std::numbers::log2e_v<float>);
    const std::int64_t block = query * panels_ * kPanel;
    dot_block(keys_, queries_.transposed + block, panels_, probabilities_);
    dot_block(values_, grad_outputs_.transposed + block, panels_, grad_scores_);
    for (std::int64_t row = 0; row < kBlock; row += kPanel) {
      const Vec log_sum_exp = hn::Load(d, log_sum_exp_ + query + row), delta = hn::Load(d, deltas_ + query + row);
      float *probabilities = probabilities_ + row * kKeyBlock, *grad_scores = grad_scores_ + row * kKeyBlock;
      for (std::int64_t i = 0; i < kKeyBlock * kPanel; i += kPanel) {
        const Vec probability = exp2(d, hn::MulSub(hn::Load(d, probabilities + i), factor, log_sum_exp));
        hn::Store(probability, d, probabilities + i);
        hn::Store(hn::Mul(probability, hn::Sub(hn::Load(d, grad_scores + i), delta)), d, grad_scores + i);
      }
    }
    sum_block_over_queries(probabilities_, grad_outputs_, query, sums + block_floats());
    sum_block_over_queries(grad_scores_, queries_, query, sums);
    if (adds_to_queries) {
      sum_block_over_keys(keys_transposed_, grad_scores_, panels_, grad_queries_ + block);
    }
  }

  void sum_block_over_queries(const float* from, const Tokens& tokens, std::int64_t query, float* to) const {
    for (std::int64_t panel = 0; panel < panels_; panel += kWide) {
      multiply_wide<kPanel, true>({.rows = kKeyBlock,
                                   .parts = kWide,
                                   .a = from,
                                   .a_part_stride = kKeyBlock * kPanel,
                                   .b = tokens.by_token + by_token_at(panel, query),
                                   .b_panel_stride = rows_ * kPanel,
                                   .c = to + panel * kKeyBlock * kPanel,
                                   .c_panel_stride = kKeyBlock * kPanel});
    }
  }

  void run_queries(const AttentionPart& part) {
    const std::int64_t query = part.first;
    for (std::int64_t key = part.first_saved; key < part.end_saved; key += kKeyBlock) {
      keys_transposed_ = saved_block(part, key);
      keep_grad_scores_at(saved_scores(keys_transposed_, query));
      for (std::int64_t row = 0; may_see(query, key) && row < kBlock; row += kPanel) {
        const auto [begin, end] = visibility_from(query + row).among(key, key + kKeyBlock);
        sum_over_keys(query + row, row, {begin - key, end - key});
      }
    }
    if (query < part.end_saved) {  // it sees no later key
      write_grad_queries(query, std::min(query + kBlock, problem_.seq));
    }
  }

  [[nodiscard]] std::int64_t block_floats() const { return panels_ * kPanel * kKeyBlock; }

  [[nodiscard]] std::int64_t first_query_of(std::int64_t key) const {
    return std::max(key, problem_.first_query / kBlock * kBlock);
  }

  // Takes the first tokens of two blocks.
  [[nodiscard]] bool may_see(std::int64_t query, std::int64_t key) const {
    return query >= first_query_of(key) && query < problem_.seq &&
           first_key(problem_.document_starts, query, problem_.seq) < key + kKeyBlock;
  }

  [[nodiscard]] Visibility visibility_from(std::int64_t t) const {
    return {problem_.document_starts, problem_.tree, t, problem_.seq};
  }

  // A saved block holds keys_transposed_, then grad_scores_by_key_ for each block of queries.
  [[nodiscard]] float* saved_block(const AttentionPart& part, std::int64_t key) const {
    return part.saved + (key - part.first_saved) / kKeyBlock * attention_backward_saved(problem_.seq, problem_.head_dim);
  }

  [[nodiscard]] float* saved_scores(float* block, std::int64_t query) const { return block + block_floats() + query * kKeyWords; }

  void keep_grad_scores_at(float* by_key) {
    grad_scores_by_key_ = by_key;
    if (Words::kElements == 1) {  // one layout serves both
      grad_scores_ = by_key;
    }
  }

  void pack(const HeadRows<const T>& from, std::int64_t t, const Tokens& to) {
    const std::int64_t count = std::min<std::int64_t>(kBlock, problem_.seq - t);
    pack_rows<Words>(from.data + t * from.row_stride, from.row_stride, count, kBlock, problem_.head_dim, work_);
    for (std::int64_t panel = 0; panel < panels_; ++panel) {
      const float* rows = work_ + panel * kBlock * kWords;
      Words::words_of_columns(rows, kBlock, to.by_token + by_token_at(panel, t));
      for (std::int64_t row = 0; row < kBlock; row += kPanel) {
        transpose_tile<kWords>(rows + row * kWords, to.transposed + ((t + row) * panels_ + panel * kPanel) * kWords, kPanel);
      }
    }
  }

  // Where token t, a multiple of 16, begins in a panel of Tokens::by_token.
  [[nodiscard]] std::int64_t by_token_at(std::int64_t panel, std::int64_t t) const { return (panel * rows_ + t) * kWords; }

  void prepare_rows(std::int64_t first, std::int64_t end) {
    const AttentionBackward<T>& p = problem_;
    std::copy(p.log_sum_exp + first, p.log_sum_exp + end, log_sum_exp_ + first);
    std::fill(log_sum_exp_ + end, log_sum_exp_ + first + kKeyBlock, kPadding);
    std::fill(deltas_ + end, deltas_ + first + kKeyBlock, 0.0F);
    for (std::int64_t t = first; t < end; ++t) {
      deltas_[t] = dot(p.output.data + t * p.output.row_stride, p.grad_output.data + t * p.grad_output.row_stride);
    }
  }

  float dot(const T* a, const T* b) const {
    const Lane d;
    Vec sum = hn::Zero(d);
    std::int64_t i = 0;
    for (; i + kLanes <= problem_.head_dim; i += kLanes) {
      sum = hn::MulAdd(load_floats(d, a + i), load_floats(d, b + i), sum);
    }
    float total = hn::GetLane(hn::SumOfLanes(d, sum));
    for (; i < problem_.head_dim; ++i) {
      total += to_float(a[i]) * to_float(b[i]);
    }
    return total;
  }

  void prepare_keys(std::int64_t key) {
    const AttentionBackward<T>& p = problem_;
    const std::int64_t count = std::min<std::int64_t>(kKeyBlock, p.seq - key);
    pack_rows<Words>(p.value.data + key * p.value.row_stride, p.value.row_stride, count, kKeyBlock, p.head_dim, values_);
    pack_rows<Words>(p.key.data + key * p.key.row_stride, p.key.row_stride, count, kKeyBlock, p.head_dim, keys_);
    Words::words_of_columns(keys_, panels_ * kKeyBlock, work_);
    for (std::int64_t panel = 0; panel < panels_; ++panel) {
      for (std::int64_t word = 0; word < kKeyWords; word += kPanel) {
        transpose_tile<kPanel>(work_ + (panel * kKeyWords + word) * kPanel, keys_transposed_ + panel * kPanel * kKeyWords + word,
                               kKeyWords);
      }
    }
  }

  Seen make_tiles(std::int64_t query, std::int64_t key) {
    Seen seen{};
    for (std::int64_t row = 0; row < kBlock; row += kPanel) {
      const Visibility visibility = visibility_from(query + row);
      const auto [begin, end] = visibility.among(key, key + kKeyBlock);
      seen[row / kPanel] = {begin - key, end - key};
      for (std::int64_t at = begin; at < end; at += kTile) {
        make_tile(visibility, query + row, row, at, at - key);
      }
    }
    return seen;
  }

  // `sums` holds the gradients of the block's keys, then of its values, each [panels][keys][16].
  void add_to_keys_and_values(std::int64_t query, const Seen& seen, float* sums) {
    Visibility::Keys any{kKeyBlock, 0};
    for (const Visibility::Keys& keys : seen) {
      if (keys.begin < keys.end) {
        any = {std::min(any.begin, keys.begin), std::max(any.end, keys.end)};
      }
    }
    for (std::int64_t panel = 0; panel < panels_; ++panel) {
      const std::int64_t source = by_token_at(panel, query);
      for (std::int64_t at = any.begin; at < any.end; at += kTile) {
        float* target = sums + (panel * kKeyBlock + at) * kPanel;
        sum_over_queries(probabilities_ + at * kWords, grad_outputs_.by_token + source, at, seen, target + block_floats());
        sum_over_queries(grad_scores_ + at * kWords, queries_.by_token + source, at, seen, target);
      }
    }
  }

  // P and dS of a tile [keys][queries]: 16 queries from t, row `row` of their block, and keys from `key`, row `at` of theirs.
  HWY_INLINE void make_tile(const Visibility& visibility, std::int64_t t, std::int64_t row, std::int64_t key, std::int64_t at) {
    const Lane d;
    const Vec factor = hn::Set(d, scale_ * std::numbers::log2e_v<float>);
    const std::int64_t by_row = row * kKeyWords + at * kWords, by_key = (row * kKeyBlock + at * kPanel) / Words::kElements;
    HWY_ALIGN float probabilities[kTile * kPanel];
    Tile tile;
    dot_tile<Words>(tile, keys_ + at * kWords, kKeyBlock * kWords, queries_.transposed + t * panels_ * kWords, panels_);
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      const Vec log_sum_exp = hn::Load(d, log_sum_exp_ + t + v * kLanes);
#pragma GCC unroll 16
      for (int r = 0; r < kTile; ++r) {
        tile.sums[r][v] = exp2(d, hn::MulSub(tile.sums[r][v], factor, log_sum_exp));
      }
    }
    if (!visibility.all(key)) {
      visibility.hide(tile, key, 0.0F);
    }
    store(tile, probabilities);
    Words::store(tile, probabilities_ + by_row, nullptr);

    dot_tile<Words>(tile, values_ + at * kWords, kKeyBlock * kWords, grad_outputs_.transposed + t * panels_ * kWords, panels_);
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      const Vec delta = hn::Load(d, deltas_ + t + v * kLanes);
#pragma GCC unroll 16
      for (int r = 0; r < kTile; ++r) {
        const Vec probability = hn::Load(d, probabilities + r * kPanel + v * kLanes);
        tile.sums[r][v] = hn::Mul(probability, hn::Sub(tile.sums[r][v], delta));
      }
    }
    Words::store(tile, grad_scores_ + by_row, grad_scores_by_key_ + by_key);
  }

  // to[keys][16] += from[keys][queries] tokens[queries][16], of the panels of queries that see the tile of keys.
  static void sum_over_queries(const float* from, const float* tokens, std::int64_t at, const Seen& seen, float* to) {
    Tile tile;
    load(tile, to);
    for (std::int64_t i = 0; i < kBlock / kPanel; ++i) {
      if (at >= seen[i].begin && at < seen[i].end) {
        multiply_add<Words, kWords>(tile, from + i * kKeyBlock * kWords, tokens + i * kPanel * kWords, kWords);
      }
    }
    store(tile, to);
  }

  // grad_query^T [head_dim][queries] += K^T [head_dim][keys] dS^T [keys][queries]
  void sum_over_keys(std::int64_t t, std::int64_t row, const Visibility::Keys& seen) {
    const std::int64_t begin = seen.begin / Words::kElements, end = seen.end / Words::kElements;
    for (std::int64_t column = 0; begin < end && column < panels_ * kPanel; column += kTile) {
      float* to = grad_queries_ + (t * panels_ + column) * kPanel;
      Tile tile;
      load(tile, to);
      multiply_add<Words, kKeyWords>(tile, keys_transposed_ + column * kKeyWords + begin,
                                     grad_scores_by_key_ + row * kKeyWords + begin * kPanel, end - begin);
      store(tile, to);
    }
  }

  void write_grad_queries(std::int64_t first, std::int64_t end) {
    const HeadRows<T>& to = problem_.grad_query;
    HWY_ALIGN float scales[kPanel];
    std::fill_n(scales, kPanel, scale_);
    for (std::int64_t t = first; t < end; t += kPanel) {
      unpack_columns(grad_queries_ + t * panels_ * kPanel, std::min<std::int64_t>(kPanel, problem_.seq - t), problem_.head_dim,
                     scales, to.data + t * to.row_stride, to.row_stride);
    }
  }

  const AttentionBackward<T>& problem_;
  const std::int64_t panels_, rows_;
  const float scale_;                    // of the scores
  Tokens queries_, grad_outputs_;        // of one head
  float* grad_queries_;                  // of one head, [queries / 16][head_dim][16]
  float* work_;                          // what is being packed
  float *keys_, *values_;                // of one block, [panels][keys][words of 16 columns]
  float* keys_transposed_;               // of one block, [head_dim][words of keys]
  float *log_sum_exp_, *deltas_;         // [rows]
  float *probabilities_, *grad_scores_;  // [panels of queries][keys][words of 16 queries]
  float* grad_scores_by_key_;            // [panels of queries][words of keys][16 queries]
};

template <class T>
void write_key_values(const KeyValueGradients<T>& gradients) {
  const std::int64_t panels = padded(gradients.head_dim, kPanel) / kPanel, first = gradients.first;
  const std::int64_t count = std::min<std::int64_t>(kKeyBlock, gradients.seq - first);
  const auto write = [&](const float* sums, float scale, const HeadRows<T>& to) HWY_ATTR {
    for (std::int64_t panel = 0; panel < panels; ++panel) {
      unpack_panel(sums + panel * kKeyBlock * kPanel, count, gradients.head_dim - panel * kPanel, scale,
                   to.data + first * to.row_stride + panel * kPanel, to.row_stride);
    }
  };
  const float* block = gradients.sums + 2 * first * panels * kPanel;
  write(block, 1.0F / std::sqrt(static_cast<float>(gradients.head_dim)), gradients.grad_key);
  write(block + panels * kPanel * kKeyBlock, 1.0F, gradients.grad_value);
}
void write_floats(const KeyValueGradients<float>& gradients) {
  write_key_values(gradients);
}
void write_bfloat16s(const KeyValueGradients<at::BFloat16>& gradients) {
  write_key_values(gradients);
}

void add_sums(const float* from, std::int64_t count, float* to) {
  const Lane d;
  for (std::int64_t i = 0; i < count; i += kLanes) {
    hn::Store(hn::Add(hn::Load(d, to + i), hn::Load(d, from + i)), d, to + i);
  }
}

void backward_floats(const AttentionBackward<float>& problem, const AttentionPart& part, float* scratch) {
  Backward<float, Floats>(problem, scratch).run(part);
}

void backward_bfloat16s(const AttentionBackward<at::BFloat16>& problem, const AttentionPart& part, float* scratch) {
#ifdef RHEA_OPS_CPU_HAS_PAIRS
  if (uses_bfloat16_instructions()) {
    return Backward<at::BFloat16, Pairs>(problem, scratch).run(part);
  }
#endif
  Backward<at::BFloat16, Floats>(problem, scratch).run(part);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(backward_floats);
HWY_EXPORT(backward_bfloat16s);
HWY_EXPORT(write_floats);
HWY_EXPORT(write_bfloat16s);
HWY_EXPORT(add_sums);

void attention_add_sums(const float* from, std::int64_t count, float* to) {
  HWY_DYNAMIC_DISPATCH(add_sums)(from, count, to);
}

template <>
void attention_write_key_values(const KeyValueGradients<float>& gradients) {
  HWY_DYNAMIC_DISPATCH(write_floats)(gradients);
}

template <>
void attention_write_key_values(const KeyValueGradients<at::BFloat16>& gradients) {
  HWY_DYNAMIC_DISPATCH(write_bfloat16s)(gradients);
}

template <>
void attention_backward(const AttentionBackward<float>& problem, const AttentionPart& part, float* scratch) {
  HWY_DYNAMIC_DISPATCH(backward_floats)(problem, part, scratch);
}

template <>
void attention_backward(const AttentionBackward<at::BFloat16>& problem, const AttentionPart& part, float* scratch) {
  HWY_DYNAMIC_DISPATCH(backward_bfloat16s)(problem, part, scratch);
}

}  // namespace rhea::ops::cpu
#endif
