#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/token_attention.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/attention_kernels.h"
#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/cpu/token_attention.h"
#include "rhea/ops/cpu/transpose-inl.h"

#include <hwy/aligned_allocator.h>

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

// A register tile.
constexpr int kTileRows = kLanes == kPanel ? 4 : 1;
constexpr std::int64_t kTileColumns = kLanes == 1 ? kPanel : 64;

// sums [rows, columns] += weights [rows, steps] matrix [steps, columns], step by step.
template <class T>
struct RowSums {
  const float* weights;
  std::int64_t weight_stride, steps;
  const T* matrix;
  const std::int64_t* offsets;  // of its rows
  float* sums;
  std::int64_t sum_stride;
};

// Also adds the sum of each row's weights to `totals`, unless that is null.
template <int rows, std::int64_t columns, class T>
HWY_NOINLINE void add_tile(const RowSums<T>& p, std::int64_t count, float* totals) {
  if constexpr (rows > 1) {
    if (count < rows) {
      return add_tile<rows - 1, columns>(p, count, totals);
    }
  }
  const Lanes d;
  constexpr int kParts = columns / kLanes;
  Floats sums[rows * kParts];
  float weight_sums[rows] = {};
#pragma GCC unroll 16
  for (int i = 0; i < rows * kParts; ++i) {
    sums[i] = hn::LoadU(d, p.sums + i / kParts * p.sum_stride + i % kParts * kLanes);
  }
  for (std::int64_t step = 0; step < p.steps; ++step) {
    const T* row = p.matrix + p.offsets[step];
#pragma GCC unroll 16
    for (int i = 0; i < rows * kParts; ++i) {
      const Floats weight = hn::Set(d, p.weights[i / kParts * p.weight_stride + step]);
      sums[i] = hn::MulAdd(weight, load_floats(d, row + i % kParts * kLanes), sums[i]);
    }
    if (totals != nullptr) {
#pragma GCC unroll 4
      for (int r = 0; r < rows; ++r) {
        weight_sums[r] += p.weights[r * p.weight_stride + step];
      }
    }
  }
#pragma GCC unroll 16
  for (int i = 0; i < rows * kParts; ++i) {
    hn::StoreU(sums[i], d, p.sums + i / kParts * p.sum_stride + i % kParts * kLanes);
  }
  if (totals != nullptr) {
#pragma GCC unroll 4
    for (int r = 0; r < rows; ++r) {
      totals[r] += weight_sums[r];
    }
  }
}

// `columns` is a multiple of kPanel.
template <class T>
void add_rows(const RowSums<T>& all, std::int64_t rows, std::int64_t columns, float* totals) {
  for (std::int64_t row = 0; row < rows; row += kTileRows) {
    for (std::int64_t column = 0; column < columns;) {
      RowSums<T> tile = all;
      tile.weights += row * all.weight_stride;
      tile.matrix += column;
      tile.sums += row * all.sum_stride + column;
      float* own_totals = totals != nullptr && column == 0 ? totals + row : nullptr;
      if (column + kTileColumns <= columns) {
        add_tile<kTileRows, kTileColumns>(tile, rows - row, own_totals);
        column += kTileColumns;
      } else {
        add_tile<kTileRows, kPanel>(tile, rows - row, own_totals);
        column += kPanel;
      }
    }
  }
}

// A row is one head of one query.
template <class T>
class GroupAttention {
 public:
  explicit GroupAttention(const TokenAttention<T>& problem)
      : p_(problem),
        rows_(p_.queries * p_.heads),
        memory_(hwy::AllocateAligned<float>(p_.head_dim * kTileColumns + rows_ * (2 * p_.head_dim + kChunk + 2))),
        transposed_(memory_.get()),
        queries_(transposed_ + p_.head_dim * kTileColumns),
        outputs_(queries_ + rows_ * p_.head_dim),
        scores_(outputs_ + rows_ * p_.head_dim),
        maxima_(scores_ + rows_ * kChunk),
        totals_(maxima_ + rows_),
        transposed_rows_(p_.head_dim) {
    for (std::int64_t i = 0; i < p_.head_dim; ++i) {
      transposed_rows_[i] = i * kTileColumns;
    }
  }

  void run() {
    begin_rows();
    for (std::int64_t chunk = first_key_of(0) / kChunk * kChunk; chunk < p_.tokens; chunk += kChunk) {
      const std::int64_t count = std::min<std::int64_t>(kChunk, p_.tokens - chunk);
      locate_tokens(chunk);
      make_scores(padded(count, kPanel));
      for (std::int64_t query = 0; query < p_.queries; ++query) {
        const std::int64_t end = p_.tokens - p_.queries + query + 1;
        add_values(query, std::max<std::int64_t>(0, first_key_of(query) - chunk), std::min(count, end - chunk));
      }
    }
    finish_rows();
  }

 private:
  static constexpr std::int64_t kKeysAhead = 2 * kPanel;

  [[nodiscard]] std::int64_t first_key_of(std::int64_t query) const {
    return p_.window > 0 ? std::max<std::int64_t>(0, p_.tokens - p_.queries + query + 1 - p_.window) : 0;
  }

  [[nodiscard]] float score_factor() const { return std::numbers::log2e_v<float> / std::sqrt(static_cast<float>(p_.head_dim)); }

  [[nodiscard]] float inverse_of_total(std::int64_t row) const {
    if (p_.sinks != nullptr) {
      return total_with_sink(score_factor() * maxima_[row], totals_[row], p_.sinks[row % p_.heads]).inverse;
    }
    return 1.0F / totals_[row];
  }

  [[nodiscard]] std::int64_t offset_of_row(std::int64_t row) const {
    return row / p_.heads * p_.query_stride + row % p_.heads * p_.head_dim;
  }

  void begin_rows() {
    for (std::int64_t row = 0; row < rows_; ++row) {
      const T* from = p_.query + offset_of_row(row);
      for (std::int64_t i = 0; i < p_.head_dim; i += kLanes) {
        hn::Store(load_floats(Lanes(), from + i), Lanes(), queries_ + row * p_.head_dim + i);
      }
    }
    std::fill_n(outputs_, rows_ * p_.head_dim, 0.0F);
    std::fill_n(maxima_, rows_, kNoScore);
    std::fill_n(totals_, rows_, 0.0F);
  }

  // Past the end, the last token repeats.
  void locate_tokens(std::int64_t chunk) {
    for (std::int64_t i = 0; i < kChunk + kKeysAhead; ++i) {
      const std::int64_t token = std::min(chunk + i, p_.tokens - 1);
      offsets_[i] = (p_.slots != nullptr ? p_.slots[token] : token) * p_.row_stride;
    }
  }

  // Slots may be scattered, so this prefetches the next keys and these values, in the order of their addresses.
  void transpose_keys(std::int64_t first, float* to) const {
    const std::int64_t* prefetched_row = offsets_ + first;
    std::int64_t prefetched_column = 0;
    for (std::int64_t column = 0; column < p_.head_dim; column += kPanel) {
      HWY_ALIGN float panel[kPanel * kPanel];
      const T* keys = p_.keys + column;
      for (std::int64_t key = 0; key < kPanel; ++key) {
        __builtin_prefetch(p_.keys + prefetched_row[kKeysAhead] + prefetched_column, 0, 2);
        __builtin_prefetch(p_.values + prefetched_row[0] + prefetched_column, 0, 2);
        prefetched_column += kPanel;
        if (prefetched_column == p_.head_dim) {
          prefetched_column = 0;
          ++prefetched_row;
        }
        for (std::int64_t i = 0; i < kPanel; i += kLanes) {
          hn::Store(load_floats(Lanes(), keys + offsets_[first + key] + i), Lanes(), panel + key * kPanel + i);
        }
      }
      transpose_tile<kPanel>(panel, to + column * kTileColumns, kTileColumns);
    }
  }

  void make_scores(std::int64_t keys) {
    std::fill_n(scores_, rows_ * kChunk, 0.0F);
    for (std::int64_t first = 0; first < keys; first += kTileColumns) {
      const std::int64_t count = std::min(kTileColumns, keys - first);
      for (std::int64_t key = 0; key < count; key += kPanel) {
        transpose_keys(first + key, transposed_ + key);
      }
      const RowSums<float> products{.weights = queries_,
                                    .weight_stride = p_.head_dim,
                                    .steps = p_.head_dim,
                                    .matrix = transposed_,
                                    .offsets = transposed_rows_.data(),
                                    .sums = scores_ + first,
                                    .sum_stride = kChunk};
      add_rows(products, rows_, count, /*totals=*/nullptr);
    }
  }

  // Turns the scores [begin, end) into exponentials, and rescales the row's sums to their maximum.
  void make_exponentials(std::int64_t row, std::int64_t begin, std::int64_t end) {
    constexpr float kHidden = -std::numeric_limits<float>::infinity();
    const Lanes d;
    const Floats factor = hn::Set(d, score_factor());
    float* scores = scores_ + row * kChunk;
    std::fill_n(scores, begin, kHidden);
    std::fill(scores + end, scores + padded(end, kLanes), kHidden);
    const Floats before = hn::Set(d, maxima_[row]);
    Floats largest = before;
    for (std::int64_t i = 0; i < end; i += kLanes) {
      largest = hn::Max(largest, hn::Load(d, scores + i));
    }
    largest = hn::MaxOfLanes(d, largest);
    const Floats offset = hn::Mul(factor, largest);
    for (std::int64_t i = 0; i < end; i += kLanes) {
      hn::Store(exp2(d, hn::MulSub(hn::Load(d, scores + i), factor, offset)), d, scores + i);
    }
    const Floats scale = exp2(d, hn::Mul(factor, hn::Sub(before, largest)));
    maxima_[row] = hn::GetLane(largest);
    totals_[row] *= hn::GetLane(scale);
    for (float* sum = outputs_ + row * p_.head_dim; sum < outputs_ + (row + 1) * p_.head_dim; sum += kLanes) {
      hn::Store(hn::Mul(scale, hn::Load(d, sum)), d, sum);
    }
  }

  // The query sees the tokens [begin, end) of the chunk.
  void add_values(std::int64_t query, std::int64_t begin, std::int64_t end) {
    if (begin >= end) {
      return;
    }
    const std::int64_t first = query * p_.heads;
    for (std::int64_t row = first; row < first + p_.heads; ++row) {
      make_exponentials(row, begin, end);
    }
    const RowSums<T> products{.weights = scores_ + first * kChunk + begin,
                              .weight_stride = kChunk,
                              .steps = end - begin,
                              .matrix = p_.values,
                              .offsets = offsets_ + begin,
                              .sums = outputs_ + first * p_.head_dim,
                              .sum_stride = p_.head_dim};
    add_rows(products, p_.heads, p_.head_dim, totals_ + first);
  }

  void finish_rows() const {
    const Lanes d;
    for (std::int64_t row = 0; row < rows_; ++row) {
      const Floats inverse = hn::Set(d, inverse_of_total(row));
      T* to = p_.output + offset_of_row(row);
      for (std::int64_t i = 0; i < p_.head_dim; i += kLanes) {
        store_floats(d, hn::Mul(inverse, hn::Load(d, outputs_ + row * p_.head_dim + i)), to + i);
      }
    }
  }

  const TokenAttention<T> p_;
  const std::int64_t rows_;
  hwy::AlignedFreeUniquePtr<float[]> memory_;
  float* transposed_;          // keys, [head_dim, kTileColumns]
  float *queries_, *outputs_;  // [rows, head_dim]
  float* scores_;              // [rows, kChunk]
  float *maxima_, *totals_;    // [rows]
  std::vector<std::int64_t> transposed_rows_;
  std::int64_t offsets_[kChunk + kKeysAhead] = {};
};

void attend_float(const TokenAttention<float>& problem) {
  GroupAttention<float>(problem).run();
}
void attend_bfloat16(const TokenAttention<at::BFloat16>& problem) {
  GroupAttention<at::BFloat16>(problem).run();
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(attend_float);
HWY_EXPORT(attend_bfloat16);

namespace {

// Each part of a group reads the cache again, so groups are split only for threads that would idle.
template <class T>
void run_groups(std::span<const TokenAttention<T>> problems, void (*attend)(const TokenAttention<T>&)) {
  if (problems.empty()) {
    return;
  }
  const std::int64_t heads = problems.front().heads;
  const std::int64_t parts = std::clamp<std::int64_t>(num_workers() / std::ssize(problems), 1, heads);
  run_tasks(std::ssize(problems) * parts, [&](std::int64_t task, int /*worker*/) {
    TokenAttention<T> part = problems[task / parts];
    const std::int64_t first = task % parts * heads / parts;
    part.heads = (task % parts + 1) * heads / parts - first;
    part.query += first * part.head_dim;
    part.output += first * part.head_dim;
    part.sinks = part.sinks != nullptr ? part.sinks + first : nullptr;
    attend(part);
  });
}

}  // namespace

void attend_tokens(std::span<const TokenAttention<float>> problems) {
  run_groups(problems, HWY_DYNAMIC_DISPATCH(attend_float));
}

void attend_tokens(std::span<const TokenAttention<at::BFloat16>> problems) {
  run_groups(problems, HWY_DYNAMIC_DISPATCH(attend_bfloat16));
}

}  // namespace rhea::ops::cpu
#endif
