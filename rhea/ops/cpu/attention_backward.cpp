// Attention backward: probabilities are recomputed from the log-sum-exp (Dao et al. 2022, FlashAttention, algorithm 4).
//
// With P = softmax of the scores and D_i = grad_output_i . output_i:
//   grad_V = P^T grad_O,  dS = P o (grad_O V^T - D),  grad_Q = dS K / sqrt(d),  grad_K = dS^T Q / sqrt(d)
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/attention_backward.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/attention_tiles-inl.h"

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
    float* next = scratch;
    const auto take = [&next](std::int64_t count) { return std::exchange(next, next + count); };
    for (Tokens* tokens : {&queries_, &grad_outputs_}) {
      tokens->transposed = take(whole / Words::kElements);
      tokens->by_token = take(whole / Words::kElements);
    }
    grad_queries_ = take(whole);
    sums_ = problem.key_value_sums;
    head_sums_ = problem.group == 1 ? sums_ : take(2 * whole);
    grad_keys_ = head_sums_;
    grad_values_ = head_sums_ + whole;
    for (float** matrix : {&work_, &keys_, &values_, &keys_transposed_}) {
      *matrix = take(block / Words::kElements);
    }
    log_sum_exp_ = take(rows_);
    deltas_ = take(rows_);
    for (float** matrix : {&probabilities_, &grad_scores_, &grad_scores_by_key_}) {
      *matrix = take(kBlock * kKeyBlock / Words::kElements);
    }
    if (Words::kElements == 1) {  // one layout serves both
      grad_scores_by_key_ = grad_scores_;
    }
  }

  void run() {
    const std::int64_t size = 2 * rows_ * panels_ * kPanel;
    std::fill_n(sums_, size, 0.0F);
    // Each head's own sums first: so they are the same where heads are shared out among threads.
    for (std::int64_t head = 0; head < problem_.group; ++head) {
      std::fill_n(head_sums_, size, 0.0F);
      run_head(head);
      if (head_sums_ != sums_) {
        add(head_sums_, size);
      }
    }
  }

 private:
  // A matrix [tokens][head_dim] of one head as the right factor of products.
  struct Tokens {
    float* transposed = nullptr;  // [tokens / 16][words of head_dim][16]: summed over head_dim
    float* by_token = nullptr;    // [panels][words of tokens][16]: summed over tokens
  };

  void add(const float* from, std::int64_t count) {
    const Lane d;
    for (std::int64_t i = 0; i < count; i += kLanes) {
      hn::Store(hn::Add(hn::Load(d, sums_ + i), hn::Load(d, from + i)), d, sums_ + i);
    }
  }

  void run_head(std::int64_t head) {
    const AttentionBackward<T>& p = problem_;
    for (std::int64_t t = 0; t < p.seq; t += kBlock) {
      pack(p.query, head, t, queries_);
      pack(p.grad_output, head, t, grad_outputs_);
    }
    prepare_rows(head);
    std::fill_n(grad_queries_, rows_ * panels_ * kPanel, 0.0F);
    for (std::int64_t key = 0; key < p.seq; key += kKeyBlock) {
      prepare_keys(key);
      for (std::int64_t query = std::max(key, p.first_query / kBlock * kBlock); query < p.seq; query += kBlock) {
        // Documents only ever start later: the first block of queries beyond this one's ends the column.
        if (first_key(p.document_starts, query, p.seq) >= key + kKeyBlock) {
          break;
        }
        run_block(query, key);
      }
    }
    write_grad_queries(head);
  }

  void pack(const HeadRows<const T>& from, std::int64_t head, std::int64_t t, const Tokens& to) {
    const std::int64_t count = std::min<std::int64_t>(kBlock, problem_.seq - t);
    pack_rows<Words>(from.data + t * from.row_stride + head * from.head_stride, from.row_stride, count, kBlock, problem_.head_dim,
                     work_);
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

  void prepare_rows(std::int64_t head) {
    const AttentionBackward<T>& p = problem_;
    const float* log_sum_exp = p.log_sum_exp + head * p.seq;
    std::copy(log_sum_exp, log_sum_exp + p.seq, log_sum_exp_);
    std::fill(log_sum_exp_ + p.seq, log_sum_exp_ + rows_, kPadding);
    std::fill(deltas_ + p.seq, deltas_ + rows_, 0.0F);
    for (std::int64_t t = 0; t < p.seq; ++t) {
      deltas_[t] = dot(p.output.data + t * p.output.row_stride + head * p.output.head_stride,
                       p.grad_output.data + t * p.grad_output.row_stride + head * p.grad_output.head_stride);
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

  void run_block(std::int64_t query, std::int64_t key) {
    Visibility::Keys seen[kBlock / kPanel];
    for (std::int64_t row = 0; row < kBlock; row += kPanel) {
      const Visibility visibility(problem_.document_starts, problem_.tree, query + row, problem_.seq);
      const auto [begin, end] = visibility.among(key, key + kKeyBlock);
      seen[row / kPanel] = {begin - key, end - key};
      for (std::int64_t at = begin; at < end; at += kTile) {
        make_tile(visibility, query + row, row, at, at - key);
      }
    }
    if (std::ranges::all_of(seen, [](const Visibility::Keys& keys) { return keys.begin >= keys.end; })) {
      return;
    }
    for (std::int64_t panel = 0; panel < panels_; ++panel) {
      for (std::int64_t at = 0; at < kKeyBlock; at += kTile) {
        const std::int64_t target = (panel * rows_ + key + at) * kPanel, source = by_token_at(panel, query);
        sum_over_queries(probabilities_ + at * kWords, grad_outputs_.by_token + source, at, seen, grad_values_ + target);
        sum_over_queries(grad_scores_ + at * kWords, queries_.by_token + source, at, seen, grad_keys_ + target);
      }
    }
    for (std::int64_t row = 0; row < kBlock; row += kPanel) {
      sum_over_keys(query + row, row, seen[row / kPanel]);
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
  static void sum_over_queries(const float* from, const float* tokens, std::int64_t at, const Visibility::Keys* seen, float* to) {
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
    for (std::int64_t column = 0; column < panels_ * kPanel; column += kTile) {
      float* to = grad_queries_ + (t * panels_ + column) * kPanel;
      Tile tile;
      load(tile, to);
      multiply_add<Words, kKeyWords>(tile, keys_transposed_ + column * kKeyWords + begin,
                                     grad_scores_by_key_ + row * kKeyWords + begin * kPanel, end - begin);
      store(tile, to);
    }
  }

  void write_grad_queries(std::int64_t head) {
    const HeadRows<T>& to = problem_.grad_query;
    HWY_ALIGN float scales[kPanel];
    std::fill_n(scales, kPanel, scale_);
    for (std::int64_t t = 0; t < problem_.seq; t += kPanel) {
      unpack_columns(grad_queries_ + t * panels_ * kPanel, std::min<std::int64_t>(kPanel, problem_.seq - t), problem_.head_dim,
                     scales, to.data + t * to.row_stride + head * to.head_stride, to.row_stride);
    }
  }

  const AttentionBackward<T>& problem_;
  const std::int64_t panels_, rows_;
  const float scale_;                    // of the scores
  Tokens queries_, grad_outputs_;        // of one head
  float* grad_queries_;                  // of one head, [queries / 16][head_dim][16]
  float *sums_, *head_sums_;             // of the group and of one head: grad_keys_ and grad_values_ side by side
  float *grad_keys_, *grad_values_;      // of one head, [panels][keys][16]
  float* work_;                          // what is being packed
  float *keys_, *values_;                // of one block, [panels][keys][words of 16 columns]
  float* keys_transposed_;               // of one block, [head_dim][words of keys]
  float *log_sum_exp_, *deltas_;         // [rows]
  float *probabilities_, *grad_scores_;  // [panels of queries][keys][words of 16 queries]
  float* grad_scores_by_key_;            // [panels of queries][words of keys][16 queries]
};

template <class T>
void write_key_values(const KeyValueGradients<T>& gradients) {
  const std::int64_t panels = padded(gradients.head_dim, kPanel) / kPanel, rows = padded(gradients.seq, kKeyBlock);
  const auto write = [&](const float* sums, float scale, const HeadRows<T>& to) HWY_ATTR {
    for (std::int64_t panel = 0; panel < panels; ++panel) {
      unpack_panel(sums + panel * rows * kPanel, gradients.seq, gradients.head_dim - panel * kPanel, scale,
                   to.data + panel * kPanel, to.row_stride);
    }
  };
  write(gradients.sums, 1.0F / std::sqrt(static_cast<float>(gradients.head_dim)), gradients.grad_key);
  write(gradients.sums + rows * panels * kPanel, 1.0F, gradients.grad_value);
}
void write_floats(const KeyValueGradients<float>& gradients) {
  write_key_values(gradients);
}
void write_bfloat16s(const KeyValueGradients<at::BFloat16>& gradients) {
  write_key_values(gradients);
}

void backward_floats(const AttentionBackward<float>& problem, float* scratch) {
  Backward<float, Floats>(problem, scratch).run();
}

void backward_bfloat16s(const AttentionBackward<at::BFloat16>& problem, float* scratch) {
#ifdef RHEA_OPS_CPU_HAS_PAIRS
  if (multiplies_bfloat16()) {
    return Backward<at::BFloat16, Pairs>(problem, scratch).run();
  }
#endif
  Backward<at::BFloat16, Floats>(problem, scratch).run();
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

std::int64_t attention_backward_scratch(std::int64_t seq, std::int64_t head_dim, std::int64_t group) {
  const std::int64_t width = padded(head_dim, kPanel), rows = padded(seq, kKeyBlock);
  return (group == 1 ? 5 : 7) * rows * width + 4 * kKeyBlock * width + 2 * rows + 3 * kBlock * kKeyBlock;
}

std::int64_t attention_key_value_sums(std::int64_t seq, std::int64_t head_dim) {
  return 2 * padded(seq, kKeyBlock) * padded(head_dim, kPanel);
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
void attention_backward(const AttentionBackward<float>& problem, float* scratch) {
  HWY_DYNAMIC_DISPATCH(backward_floats)(problem, scratch);
}

template <>
void attention_backward(const AttentionBackward<at::BFloat16>& problem, float* scratch) {
  HWY_DYNAMIC_DISPATCH(backward_bfloat16s)(problem, scratch);
}

}  // namespace rhea::ops::cpu
#endif
