// Attention forward with a running softmax (Dao et al. 2022, FlashAttention, algorithm 1), to base 2.
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/attention_forward.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/attention_tiles-inl.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include <cmath>
#include <limits>
#include <numbers>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

// What is known of kBlock queries so far.
struct Running {
  HWY_ALIGN float maxima[kBlock];  // of the scores
  HWY_ALIGN float sums[kBlock];    // of the exponentials
};

template <class T, class Words>
class Forward {
  static constexpr int kWords = kRowWords<Words>;
  static constexpr int kChunkWords = kChunk / Words::kElements;

 public:
  Forward(const AttentionForward<T>& problem, float* scratch)
      : problem_(problem),
        panels_(padded(problem.head_dim, kPanel) / kPanel),
        rows_(padded(problem.seq, kChunk)),
        factor_(std::numbers::log2e_v<float> / std::sqrt(static_cast<float>(problem.head_dim))) {
    const std::int64_t width = panels_ * kPanel;
    keys_ = problem.packed;
    values_ = keys_ + rows_ * width / Words::kElements;
    work_ = scratch;
    queries_ = work_ + 2 * kChunk * width / Words::kElements;
    outputs_ = queries_ + kBlock * width / Words::kElements;
  }

  void run(const AttentionPart& part) {
    if (part.kind == AttentionPart::Kind::kPack) {
      pack_chunk(part.first);
    } else if (part.kind == AttentionPart::Kind::kQueries) {
      run_block(part.head, part.first);
    } else {
      run_whole();
    }
  }

 private:
  void run_whole() {
    for (std::int64_t chunk = 0; chunk < problem_.seq; chunk += kChunk) {
      pack_chunk(chunk);
    }
    for (std::int64_t head = 0; head < problem_.group; ++head) {
      for (std::int64_t first = problem_.first_query; first < problem_.seq; first += kBlock) {
        run_block(head, first);
      }
    }
  }

  void pack_chunk(std::int64_t chunk) {
    const AttentionForward<T>& p = problem_;
    pack_rows<Words>(p.key.data + chunk * p.key.row_stride, p.key.row_stride, std::min<std::int64_t>(kChunk, p.seq - chunk),
                     kChunk, p.head_dim, keys_ + chunk * panels_ * kWords);
    pack_values(chunk);
  }

  // [head_dim][kChunkWords] for each chunk: a word holds one column of consecutive keys.
  void pack_values(std::int64_t chunk) {
    const AttentionForward<T>& p = problem_;
    const std::int64_t count = std::min<std::int64_t>(kChunk, p.seq - chunk), size = panels_ * kPanel * kChunkWords;
    float* by_key = work_ + size;
    pack_rows<Words>(p.value.data + chunk * p.value.row_stride, p.value.row_stride, count, kChunk, p.head_dim, work_);
    Words::words_of_columns(work_, panels_ * kChunk, by_key);
    for (std::int64_t panel = 0; panel < panels_; ++panel) {
      for (std::int64_t key = 0; key < kChunkWords; key += kPanel) {
        transpose_tile<kPanel>(by_key + (panel * kChunkWords + key) * kPanel,
                               values_of(chunk) + panel * kPanel * kChunkWords + key, kChunkWords);
      }
    }
  }

  [[nodiscard]] float* values_of(std::int64_t chunk) const { return values_ + chunk / Words::kElements * panels_ * kPanel; }

  void run_block(std::int64_t head, std::int64_t first) {
    const AttentionForward<T>& p = problem_;
    const std::int64_t count = std::min<std::int64_t>(kBlock, p.seq - first);
    pack_rows<Words>(p.query.data + (first - p.first_query) * p.query.row_stride + head * p.query.head_stride, p.query.row_stride,
                     count, kBlock, p.head_dim, work_);
    for (std::int64_t i = 0; i < kBlock / kPanel * panels_; ++i) {
      const std::int64_t row = i / panels_ * kPanel, panel = i % panels_;
      transpose_tile<kWords>(work_ + (panel * kBlock + row) * kWords, queries_ + i * kPanel * kWords, kPanel);
    }
    Running running;
    std::fill_n(running.maxima, kBlock, kNoScore);
    std::fill_n(running.sums, kBlock, 0.0F);
    std::fill_n(outputs_, panels_ * kBlock * kPanel, 0.0F);

    const std::int64_t begin = first_key(p.document_starts, first, p.seq) / kChunk * kChunk;
    for (std::int64_t chunk = begin; chunk < first + count; chunk += kChunk) {
      if (kHasWideTiles<Words> && is_unmasked(p, first, chunk)) {
        run_unmasked(chunk, running);
        continue;
      }
      for (std::int64_t row = 0; row < count; row += kPanel) {
        run_panel(first + row, row, chunk, running);
      }
    }
    finish_block(head, first, count, running);
  }

  // Does what run_panel() does, for the whole block.
  void run_unmasked(std::int64_t chunk, Running& running) {
    const Lane d;
    HWY_ALIGN float all_scores[kBlock * kChunk];
    dot_block(keys_ + chunk * panels_ * kPanel, queries_, panels_, all_scores);
    for (std::int64_t row = 0; row < kBlock; row += kPanel) {
      float* scores = all_scores + row * kChunk;
      Vec maxima[kVectors];
      maxima[0] = hn::Load(d, running.maxima + row);
      for (std::int64_t key = 0; key < kChunk; key += kTile) {
        Tile tile;
        load(tile, scores + key * kPanel);
        maxima[0] = hn::Max(maxima[0], largest(tile, 0));
      }
      const Vec scale = rescale(maxima[0], running, row);
      make_exponentials(scores, kChunk, maxima, running.sums + row, scores);
      for (std::int64_t column = 0; column < panels_ * kPanel; ++column) {
        float* output = outputs_ + (row * panels_ + column) * kPanel;
        hn::Store(hn::Mul(hn::Load(d, output), scale), d, output);
      }
    }
    sum_block_over_keys(values_of(chunk), all_scores, panels_, outputs_);
  }

  // 16 queries from t, which are row `row` of their block, with the keys of a chunk.
  void run_panel(std::int64_t t, std::int64_t row, std::int64_t chunk, Running& running) {
    const Visibility visibility(problem_.document_starts, problem_.tree, t, problem_.seq);
    const auto [begin, end] = visibility.among(chunk, chunk + kChunk);
    if (begin >= end) {
      return;
    }
    HWY_ALIGN float scores[kChunk * kPanel];
    HWY_ALIGN float exponentials[kChunkWords * kPanel];
    Vec maxima[kVectors], scales[kVectors];
    for (int v = 0; v < kVectors; ++v) {
      maxima[v] = hn::Load(Lane(), running.maxima + row + v * kLanes);
    }
    make_scores(visibility, row, begin, end, scores, maxima);
    for (int v = 0; v < kVectors; ++v) {
      scales[v] = rescale(maxima[v], running, row + v * kLanes);
    }
    make_exponentials(scores, end - begin, maxima, running.sums + row, exponentials);
    const float* values = values_of(chunk) + (begin - chunk) / Words::kElements;
    for (std::int64_t column = 0; column < panels_ * kPanel; column += kTile) {
      float* output = outputs_ + (row * panels_ + column) * kPanel;
      Tile tile;
      load(tile, output);
      scale_columns(tile, scales);
      multiply_add<Words, kChunkWords>(tile, values + column * kChunkWords, exponentials, (end - begin) / Words::kElements);
      store(tile, output);
    }
  }

  // scores [keys][queries], and the largest of each query.
  void make_scores(const Visibility& visibility, std::int64_t row, std::int64_t begin, std::int64_t end, float* scores,
                   Vec (&maxima)[kVectors]) {
    const std::int64_t chunk = begin / kChunk * kChunk;
    const float* keys = keys_ + chunk * panels_ * kWords;
    for (std::int64_t key = begin; key < end; key += kTile) {
      Tile tile;
      dot_tile<Words>(tile, keys + (key - chunk) * kWords, kChunk * kWords, queries_ + row * panels_ * kWords, panels_);
      if (!visibility.all(key)) {
        visibility.hide(tile, key, -std::numeric_limits<float>::infinity());
      }
#pragma GCC unroll 4
      for (int v = 0; v < kVectors; ++v) {
        maxima[v] = hn::Max(maxima[v], largest(tile, v));
      }
      store(tile, scores + (key - begin) * kPanel);
    }
  }

  static HWY_INLINE Vec largest(const Tile& tile, int v) {
    Vec half[kTile / 2];
#pragma GCC unroll 8
    for (int r = 0; r < kTile / 2; ++r) {
      half[r] = hn::Max(tile.sums[r][v], tile.sums[r + kTile / 2][v]);
    }
#pragma GCC unroll 8
    for (int r = 1; r < kTile / 2; ++r) {
      half[0] = hn::Max(half[0], half[r]);
    }
    return half[0];
  }

  // Takes over a new maximum; returns what all that was summed before is to be multiplied by.
  HWY_INLINE Vec rescale(Vec maximum, Running& running, std::int64_t row) const {
    const Lane d;
    const Vec before = hn::Load(d, running.maxima + row);
    const Vec scale = exp2(d, hn::Mul(hn::Set(d, factor_), hn::Sub(before, maximum)));
    hn::Store(maximum, d, running.maxima + row);
    hn::Store(hn::Mul(scale, hn::Load(d, running.sums + row)), d, running.sums + row);
    return scale;
  }

  void make_exponentials(const float* scores, std::int64_t keys, const Vec (&maxima)[kVectors], float* sums,
                         float* exponentials) const {
    const Lane d;
    const Vec factor = hn::Set(d, factor_);
    Vec offsets[kVectors], sum[kVectors];
    for (int v = 0; v < kVectors; ++v) {
      offsets[v] = hn::Mul(factor, maxima[v]);
      sum[v] = hn::Zero(d);
    }
    for (std::int64_t key = 0; key < keys; key += kTile) {
      Tile tile;
      load(tile, scores + key * kPanel);
#pragma GCC unroll 16
      for (int r = 0; r < kTile; ++r) {
#pragma GCC unroll 4
        for (int v = 0; v < kVectors; ++v) {
          tile.sums[r][v] = exp2(d, hn::MulSub(tile.sums[r][v], factor, offsets[v]));
          sum[v] = hn::Add(sum[v], tile.sums[r][v]);
        }
      }
      Words::store(tile, nullptr, exponentials + key / Words::kElements * kPanel);
    }
    for (int v = 0; v < kVectors; ++v) {
      hn::Store(hn::Add(hn::Load(d, sums + v * kLanes), sum[v]), d, sums + v * kLanes);
    }
  }

  static HWY_INLINE void scale_columns(Tile& tile, const Vec (&scales)[kVectors]) {
#pragma GCC unroll 16
    for (int r = 0; r < kTile; ++r) {
#pragma GCC unroll 4
      for (int v = 0; v < kVectors; ++v) {
        tile.sums[r][v] = hn::Mul(tile.sums[r][v], scales[v]);
      }
    }
  }

  // In a loop of its own: sharing the product with the plain case would keep the compiler from fusing it there.
  HWY_NOINLINE void add_sink(std::int64_t head, std::int64_t first, std::int64_t count, const Running& running, float* inverse) {
    for (std::int64_t r = 0; r < count; ++r) {
      const SoftmaxTotal total = total_with_sink(factor_ * running.maxima[r], running.sums[r], problem_.sinks[head]);
      inverse[r] = total.inverse;
      problem_.log_sum_exp[head * problem_.seq + first + r] = total.log_sum_exp;
    }
  }

  void finish_block(std::int64_t head, std::int64_t first, std::int64_t count, const Running& running) {
    HWY_ALIGN float inverse[kBlock] = {};
    for (std::int64_t r = 0; r < count; ++r) {
      inverse[r] = 1.0F / running.sums[r];
      problem_.log_sum_exp[head * problem_.seq + first + r] = factor_ * running.maxima[r] + std::log2(running.sums[r]);
    }
    if (problem_.sinks != nullptr) {
      add_sink(head, first, count, running, inverse);
    }
    const HeadRows<T>& output = problem_.output;
    for (std::int64_t row = 0; row < count; row += kPanel) {
      unpack_columns(
          outputs_ + row * panels_ * kPanel, std::min<std::int64_t>(kPanel, count - row), problem_.head_dim, inverse + row,
          output.data + (first - problem_.first_query + row) * output.row_stride + head * output.head_stride, output.row_stride);
    }
  }

  const AttentionForward<T>& problem_;
  const std::int64_t panels_, rows_;
  const float factor_;         // of the scores: exponentials are to base 2
  float *keys_, *values_;      // by chunk: packed rows; packed columns
  float* work_;                // what is being packed
  float *queries_, *outputs_;  // of one block, [queries / 16][head_dim][16]
};

void forward_floats(const AttentionForward<float>& problem, const AttentionPart& part, float* scratch) {
  Forward<float, Floats>(problem, scratch).run(part);
}

void forward_bfloat16s(const AttentionForward<at::BFloat16>& problem, const AttentionPart& part, float* scratch) {
#ifdef RHEA_OPS_CPU_HAS_PAIRS
  if (uses_bfloat16_instructions()) {
    return Forward<at::BFloat16, Pairs>(problem, scratch).run(part);
  }
#endif
  Forward<at::BFloat16, Floats>(problem, scratch).run(part);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(forward_floats);
HWY_EXPORT(forward_bfloat16s);

template <>
void attention_forward(const AttentionForward<float>& problem, const AttentionPart& part, float* scratch) {
  HWY_DYNAMIC_DISPATCH(forward_floats)(problem, part, scratch);
}

template <>
void attention_forward(const AttentionForward<at::BFloat16>& problem, const AttentionPart& part, float* scratch) {
  HWY_DYNAMIC_DISPATCH(forward_bfloat16s)(problem, part, scratch);
}

}  // namespace rhea::ops::cpu
#endif
