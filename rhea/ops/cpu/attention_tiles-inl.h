// Register tiles and packing for attention. Included once per instruction set (Highway's scheme).
//
// All of attention's products have the form c[rows][16] += a[rows][steps] b[steps][16]: a word of `a` is broadcast and
// multiplied with a row of `b`. A word has 32 bits: a float, or where the processor multiplies bf16 itself, a pair of bf16
// numbers that belong to consecutive steps. So one code serves both, and a pair takes half the steps.
#if defined(RHEA_OPS_CPU_ATTENTION_TILES_INL_H_) == defined(HWY_TARGET_TOGGLE)
#ifdef RHEA_OPS_CPU_ATTENTION_TILES_INL_H_
#undef RHEA_OPS_CPU_ATTENTION_TILES_INL_H_
#else
#define RHEA_OPS_CPU_ATTENTION_TILES_INL_H_
#endif

#include "rhea/ops/cpu/attention_kernels.h"
#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/transpose-inl.h"

#include <hwy/highway.h>
#include <algorithm>
#include <cstring>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Lane = hn::CappedTag<float, kPanel>;
using Vec = hn::Vec<Lane>;

inline constexpr int kLanes = hn::MaxLanes(Lane());
inline constexpr int kVectors = kPanel / kLanes;  // a panel's width in vectors
// Rows of a tile: its sums are half of the registers, or less, but a pair of rows at least.
inline constexpr int kTile = kVectors == 1 ? kPanel : std::max(2, 8 / kVectors);

struct Tile {
  // An implicit constructor would lack the target's attributes, so on Arm it could not inline the vectors' constructor.
  HWY_INLINE Tile() {}  // NOLINT(*-use-equals-default,*-member-init)
  Vec sums[kTile][kVectors];
};

// Words that are floats.
struct Floats {
  static constexpr int kElements = 1;  // of a word

  static HWY_INLINE Vec broadcast(const float* word) { return hn::Set(Lane(), *word); }
  static HWY_INLINE Vec multiply_add(Vec factor, Vec row, Vec sum) { return hn::MulAdd(factor, row, sum); }

  // A panel's rows [rows][16 columns] as b's rows, summed over the rows: for floats a copy.
  static void words_of_columns(const float* from, std::int64_t rows, float* to) { std::copy_n(from, rows * kPanel, to); }

  // A tile as a's rows (by row) and as b's rows (by step), which is the same for floats: to the first that is not null.
  static HWY_INLINE void store(const Tile& tile, float* by_row, float* by_step) {
    float* to = by_row != nullptr ? by_row : by_step;
#pragma GCC unroll 16
    for (int r = 0; r < kTile; ++r) {
#pragma GCC unroll 4
      for (int v = 0; v < kVectors; ++v) {
        hn::Store(tile.sums[r][v], Lane(), to + r * kPanel + v * kLanes);
      }
    }
  }
};

#undef RHEA_OPS_CPU_HAS_PAIRS
#if HWY_ARCH_X86_64 && HWY_TARGET == HWY_AVX3
#define RHEA_OPS_CPU_HAS_PAIRS
// Words that are pairs of bf16, the first in the low half. The sums are fp32. This Highway has no target with AVX512-BF16;
// the two instructions are written out, so that a function needs no target of its own for them.
struct Pairs {
  static constexpr int kElements = 2;

  static HWY_INLINE const float* broadcast(const float* word) { return word; }
  static HWY_INLINE Vec multiply_add(const float* factor, Vec row, Vec sum) {
    asm("vdpbf16ps %2%{1to16%}, %1, %0" : "+v"(sum.raw) : "v"(row.raw), "m"(*factor));
    return sum;
  }

  // Two rows of floats as bf16, to nearest even: the first row in the lower half of the result.
  static HWY_INLINE __m512i narrow(Vec first, Vec second) {
    __m512i rows;
    asm("vcvtne2ps2bf16 %2, %1, %0" : "=v"(rows) : "v"(second.raw), "v"(first.raw));
    return rows;
  }

  // Two rows of bf16, one after the other, become one row of pairs.
  static HWY_INLINE __m512i zip(__m512i rows) {
    alignas(64) static constexpr std::uint16_t kOrder[32] = {0, 16, 1, 17, 2,  18, 3,  19, 4,  20, 5,  21, 6,  22, 7,  23,
                                                             8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31};
    return _mm512_permutexvar_epi16(_mm512_load_si512(kOrder), rows);
  }

  // A panel's rows [rows][8 words] as [rows / 2][16 words]: each word holds one column of two rows.
  static void words_of_columns(const float* from, std::int64_t rows, float* to) {
    for (std::int64_t at = 0; at < rows * kPanel / kElements; at += kPanel) {
      _mm512_store_si512(to + at, zip(_mm512_load_si512(from + at)));
    }
  }

  // A tile as a's rows [kTile][8 words], if `by_row`, and as b's rows [kTile / 2][16 words], if `by_step`.
  static HWY_INLINE void store(const Tile& tile, float* by_row, float* by_step) {
#pragma GCC unroll 8
    for (int r = 0; r < kTile; r += 2) {
      const __m512i rows = narrow(tile.sums[r][0], tile.sums[r + 1][0]);
      if (by_row != nullptr) {
        _mm512_store_si512(by_row + r * kPanel / 2, rows);
      }
      if (by_step != nullptr) {
        _mm512_store_si512(by_step + r * kPanel / 2, zip(rows));
      }
    }
  }
};
#endif

// Words of a row of a panel.
template <class Words>
inline constexpr int kRowWords = kPanel / Words::kElements;

HWY_INLINE void clear(Tile& tile) {
#pragma GCC unroll 16
  for (int r = 0; r < kTile; ++r) {
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      tile.sums[r][v] = hn::Zero(Lane());
    }
  }
}

HWY_INLINE void load(Tile& tile, const float* from) {
#pragma GCC unroll 16
  for (int r = 0; r < kTile; ++r) {
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      tile.sums[r][v] = hn::Load(Lane(), from + r * kPanel + v * kLanes);
    }
  }
}

HWY_INLINE void store(const Tile& tile, float* to) {
  Floats::store(tile, to, nullptr);
}

// tile[r][:] += sum over k < steps of a[r * kRowStride + k] * b[k][:]
template <class Words, int kRowStride>
HWY_INLINE void multiply_add(Tile& tile, const float* HWY_RESTRICT a, const float* HWY_RESTRICT b, std::int64_t steps) {
  for (std::int64_t k = 0; k < steps; ++k) {
    Vec row[kVectors];
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      row[v] = hn::Load(Lane(), b + k * kPanel + v * kLanes);
    }
#pragma GCC unroll 16
    for (int r = 0; r < kTile; ++r) {
      const auto factor = Words::broadcast(a + r * kRowStride + k);
#pragma GCC unroll 4
      for (int v = 0; v < kVectors; ++v) {
        tile.sums[r][v] = Words::multiply_add(factor, row[v], tile.sums[r][v]);
      }
    }
  }
}

// Dot products over the head size: kTile packed rows, whose panels lie `panel_stride` words apart, with 16 transposed ones.
template <class Words>
HWY_INLINE void dot_tile(Tile& tile, const float* rows, std::int64_t panel_stride, const float* transposed, std::int64_t panels) {
  constexpr int kWords = kRowWords<Words>;
  clear(tile);
  for (std::int64_t p = 0; p < panels; ++p) {
    multiply_add<Words, kWords>(tile, rows + p * panel_stride, transposed + p * kWords * kPanel, kWords);
  }
}

// With AVX-512, a tile of one panel loads a word for each multiplication, which limits its speed. So blocks without a mask use
// tiles of four rows by four panels. Their sums have the same order.
inline constexpr int kWide = kBlock / kPanel;
template <class Words>
inline constexpr bool kHasWideTiles = kVectors == 1 && Words::kElements == 1;

// c[panel][row][:] += sum over parts and k < 16 of a[part][row][k] * b[panel][16 part + k][:], for kWide panels.
struct WideProduct {
  std::int64_t rows, parts;
  const float* a;
  std::int64_t a_part_stride;
  const float* b;
  std::int64_t b_panel_stride;
  float* c;
  std::int64_t c_panel_stride;
};

template <int kRowStride, bool kAccumulates>
HWY_NOINLINE void multiply_wide(WideProduct p) {
  const Lane d;
  for (std::int64_t row = 0; row < p.rows; row += kWide, p.a += kWide * kRowStride, p.c += kWide * kPanel) {
    Vec sums[kWide * kWide];
#pragma GCC unroll 16
    for (int i = 0; i < kWide * kWide; ++i) {
      sums[i] = kAccumulates ? hn::Load(d, p.c + i % kWide * p.c_panel_stride + i / kWide * kPanel) : hn::Zero(d);
    }
    for (std::int64_t part = 0; part < p.parts; ++part) {
      const float *a = p.a + part * p.a_part_stride, *b = p.b + part * kPanel * kPanel;
#pragma GCC unroll 4
      for (int k = 0; k < kPanel; ++k) {
#pragma GCC unroll 16
        for (int i = 0; i < kWide * kWide; ++i) {
          const Vec factor = hn::Set(d, a[i / kWide * kRowStride + k]);
          sums[i] = hn::MulAdd(factor, hn::Load(d, b + i % kWide * p.b_panel_stride + k * kPanel), sums[i]);
        }
      }
    }
#pragma GCC unroll 16
    for (int i = 0; i < kWide * kWide; ++i) {
      hn::Store(sums[i], d, p.c + i % kWide * p.c_panel_stride + i / kWide * kPanel);
    }
  }
}

// scores [kWide][kChunk][16] = the dot products of a chunk of packed rows with a block of transposed ones.
HWY_INLINE void dot_block(const float* rows, const float* transposed, std::int64_t panels, float* scores) {
  multiply_wide<kPanel, false>({.rows = kChunk,
                                .parts = panels,
                                .a = rows,
                                .a_part_stride = kChunk * kPanel,
                                .b = transposed,
                                .b_panel_stride = panels * kPanel * kPanel,
                                .c = scores,
                                .c_panel_stride = kChunk * kPanel});
}

// sums [kWide][head_dim][16] += columns [head_dim][kChunk] scores. Half of the scores fit in the L1 cache.
HWY_INLINE void sum_block_over_keys(const float* columns, const float* scores, std::int64_t panels, float* sums) {
  for (std::int64_t key = 0; key < kChunk; key += kChunk / 2) {
    multiply_wide<kChunk, true>({.rows = panels * kPanel,
                                 .parts = kChunk / 2 / kPanel,
                                 .a = columns + key,
                                 .a_part_stride = kPanel,
                                 .b = scores + key * kPanel,
                                 .b_panel_stride = kChunk * kPanel,
                                 .c = sums,
                                 .c_panel_stride = panels * kPanel * kPanel});
  }
}

// The first key that query t may see. Rows of padding behave like the last token.
HWY_INLINE std::int64_t first_key(const std::int32_t* document_starts, std::int64_t t, std::int64_t seq) {
  return document_starts == nullptr ? 0 : document_starts[t < seq ? t : seq - 1];
}

// Whether all kBlock queries from `query` exist and see all kChunk keys from `key`.
HWY_INLINE bool is_unmasked(const auto& problem, std::int64_t query, std::int64_t key) {
  const std::int64_t end = query + kBlock;
  if (key + kChunk > query || end > problem.seq || first_key(problem.document_starts, end - 1, problem.seq) > key) {
    return false;
  }
  const TreeMask& tree = problem.tree;
  return tree.key_ends == nullptr || (*std::min_element(tree.key_ends + key, tree.key_ends + key + kChunk) >= end &&
                                      *std::max_element(tree.first_keys + query, tree.first_keys + end) <= key);
}

// Which of 16 queries may see a key.
class Visibility {
 public:
  // Queries t to t + 15.
  Visibility(const std::int32_t* document_starts, const TreeMask& tree, std::int64_t t, std::int64_t seq)
      : tree_(tree), first_(t), first_start_(first_key(document_starts, t, seq)) {
    for (int i = 0; i < kPanel; ++i) {
      starts_[i] =
          static_cast<std::int32_t>(first_key(tree.first_keys != nullptr ? tree.first_keys : document_starts, t + i, seq));
      last_start_ = std::max<std::int64_t>(last_start_, starts_[i]);
    }
  }

  // The keys of [begin, end) that one of the queries sees, rounded outwards to whole panels.
  struct Keys {
    std::int64_t begin, end;
  };
  [[nodiscard]] Keys among(std::int64_t begin, std::int64_t end) const {
    Keys keys{std::max(begin, first_start_ / kPanel * kPanel), std::min(end, padded(first_ + kPanel, kPanel))};
    while (keys.begin < keys.end && is_other_branch(keys.begin)) {
      keys.begin += kPanel;
    }
    while (keys.begin < keys.end && is_other_branch(keys.end - kPanel)) {
      keys.end -= kPanel;
    }
    return keys;
  }

  // Whether each of the queries sees each of the keys of a tile.
  [[nodiscard]] bool all(std::int64_t key) const {
    const auto is_common_ancestor = [this](std::int32_t end) { return end >= first_ + kPanel; };
    return key + kTile - 1 <= first_ && key >= last_start_ &&
           (tree_.key_ends == nullptr || std::all_of(tree_.key_ends + key, tree_.key_ends + key + kTile, is_common_ancestor));
  }

  // Puts `hidden` where a query does not see a key of the tile [keys][queries].
  HWY_INLINE void hide(Tile& tile, std::int64_t key, float hidden) const {
    const hn::RebindToSigned<Lane> d;
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      const auto query = hn::Iota(d, static_cast<std::int32_t>(first_ + v * kLanes)), start = hn::Load(d, starts_ + v * kLanes);
#pragma GCC unroll 16
      for (int r = 0; r < kTile; ++r) {
        const auto at = hn::Set(d, static_cast<std::int32_t>(key + r));
        auto outside = hn::Or(hn::Gt(at, query), hn::Gt(start, at));
        if (tree_.key_ends != nullptr) {
          outside = hn::Or(outside, hn::Gt(query, hn::Set(d, tree_.key_ends[key + r] - 1)));
        }
        tile.sums[r][v] = hn::IfThenElse(hn::RebindMask(Lane(), outside), hn::Set(Lane(), hidden), tile.sums[r][v]);
      }
    }
  }

 private:
  // Returns whether the subtrees of a panel of keys all end before the first query.
  [[nodiscard]] bool is_other_branch(std::int64_t key) const {
    return tree_.panel_ends != nullptr && tree_.panel_ends[key / kPanel] <= first_;
  }

  TreeMask tree_;
  std::int64_t first_, first_start_, last_start_ = 0;
  HWY_ALIGN std::int32_t starts_[kPanel];
};

// Packs `rows` rows of head_dim elements into panels of packed_rows rows of words; what lies beyond is zero.
template <class Words, class T>
HWY_INLINE void pack_rows(const T* from, std::int64_t row_stride, std::int64_t rows, std::int64_t packed_rows,
                          std::int64_t head_dim, float* to) {
  constexpr int kWords = kRowWords<Words>;
  const Lane d;
  const std::int64_t panels = padded(head_dim, kPanel) / kPanel;
  for (std::int64_t p = 0; p < panels; ++p) {
    const std::int64_t width = std::min<std::int64_t>(kPanel, head_dim - p * kPanel);
    float* panel = to + p * packed_rows * kWords;
    std::fill(panel + rows * kWords, panel + packed_rows * kWords, 0.0F);
    T row[kPanel] = {};
    for (std::int64_t t = 0; t < rows; ++t) {
      const T* source = from + t * row_stride + p * kPanel;
      if (width < kPanel) {
        std::copy_n(source, width, row);
        source = row;
      }
      float* target = panel + t * kWords;
      if constexpr (Words::kElements == 2) {
        std::memcpy(target, source, kPanel * sizeof(T));
      } else {
        for (int v = 0; v < kVectors; ++v) {
          hn::Store(load_floats(d, source + v * kLanes), d, target + v * kLanes);
        }
      }
    }
  }
}

// Writes `rows` packed rows of one panel, [rows][16], times `scale`, to `width` columns of a tensor.
template <class T>
HWY_INLINE void unpack_panel(const float* from, std::int64_t rows, std::int64_t width, float scale, T* to,
                             std::int64_t row_stride) {
  const Lane d;
  for (std::int64_t t = 0; t < rows; ++t) {
    const float* source = from + t * kPanel;
    T* target = to + t * row_stride;
    if (width >= kPanel) {
      for (int v = 0; v < kVectors; ++v) {
        store_floats(d, hn::Mul(hn::Set(d, scale), hn::Load(d, source + v * kLanes)), target + v * kLanes);
      }
      continue;
    }
    for (int i = 0; i < width; ++i) {
      store_float(scale * source[i], target + i);
    }
  }
}

// Writes `rows` <= 16 columns of [padded head_dim][16], each times its scale, to rows of a tensor.
template <class T>
HWY_INLINE void unpack_columns(const float* from, std::int64_t rows, std::int64_t head_dim, const float* scales, T* to,
                               std::int64_t row_stride) {
  const Lane d;
  HWY_ALIGN float scaled[kPanel * kPanel];
  HWY_ALIGN float panel[kPanel * kPanel];
  for (std::int64_t column = 0; column < head_dim; column += kPanel) {
    for (int i = 0; i < kPanel * kPanel; i += kLanes) {
      const Vec scale = hn::Load(d, scales + i % kPanel);
      hn::Store(hn::Mul(scale, hn::Load(d, from + column * kPanel + i)), d, scaled + i);
    }
    transpose_tile<kPanel>(scaled, panel, kPanel);
    unpack_panel(panel, rows, head_dim - column, 1.0F, to + column, row_stride);
  }
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();
#endif
