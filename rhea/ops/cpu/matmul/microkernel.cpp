#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/matmul/microkernel.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/int16_pairs-inl.h"
#include "rhea/ops/cpu/matmul/amx.h"
#include "rhea/ops/cpu/matmul/microkernel.h"

#include <algorithm>
#include <array>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {
namespace {

using enum MatmulFormat;

// Each instruction adds the dot product of the word `a` with each word of `b` to `sum`. All three are passed as floats. They are
// in assembly, because GCC would reorder them and spill the accumulators.
// NOLINTBEGIN(cppcoreguidelines-macro-usage,bugprone-macro-parentheses): asm takes only literals
#define RHEA_INSTRUCTION(Name, format, ...)                       \
  struct Name {                                                   \
    static constexpr MatmulFormat kFormat = format;               \
    static HWY_INLINE Floats add(Floats sum, float a, Floats b) { \
      [[maybe_unused]] Floats spare;                              \
      __VA_ARGS__;                                                \
      return sum;                                                 \
    }                                                             \
  }
#define RHEA_X86(text) asm volatile(text : "+v"(sum.raw) : "v"(hn::Set(Lanes(), a).raw), "v"(b.raw))
#define RHEA_X86_THEN_ADD(text)                  \
  asm volatile(text "; vpaddd %1, %0, %0"        \
               : "+v"(sum.raw), "=&v"(spare.raw) \
               : "v"(hn::Set(Lanes(), a).raw), "v"(b.raw), "m"(kOnes))
#define RHEA_ARM(text) asm volatile(".arch armv8.6-a+crypto\n" text : "+w"(sum.raw) : "w"(a), "w"(b.raw))
// NOLINTEND(cppcoreguidelines-macro-usage,bugprone-macro-parentheses)

#if HWY_TARGET == HWY_AVX3 || HWY_TARGET == HWY_AVX2
alignas(64) constexpr auto kOnes = [] {
  std::array<std::int16_t, 2 * kLanes> ones{};
  ones.fill(1);
  return ones;
}();
RHEA_INSTRUCTION(Float32Dot, kFloat32, RHEA_X86("vfmadd231ps %2, %1, %0"));
RHEA_INSTRUCTION(PlainInt16Dot, kInt16, RHEA_X86_THEN_ADD("vpmaddwd %3, %2, %1"));
RHEA_INSTRUCTION(PlainInt8Dot, kInt8, RHEA_X86_THEN_ADD("vpmaddubsw %3, %2, %1; vpmaddwd %4, %1, %1"));
#elif HWY_TARGET != HWY_SCALAR
HWY_INLINE Floats add_pair_products(Floats sum, float a, Floats b) {
  const Pairs left = hn::BitCast(PairLanes(), hn::Set(Lanes(), a));
  auto odd = hn::Zero(IntLanes());
  const auto even = hn::ReorderWidenMulAccumulate(IntLanes(), left, hn::BitCast(PairLanes(), b), hn::Zero(IntLanes()), odd);
  return hn::BitCast(Lanes(), hn::Add(hn::BitCast(IntLanes(), sum), hn::RearrangeToOddPlusEven(even, odd)));
}
RHEA_INSTRUCTION(PlainInt16Dot, kInt16, sum = add_pair_products(sum, a, b));
#endif

#if HWY_TARGET == HWY_AVX3
RHEA_INSTRUCTION(BFloat16Dot, kBFloat16, RHEA_X86("vdpbf16ps %2, %1, %0"));
RHEA_INSTRUCTION(Int16Dot, kInt16, RHEA_X86("vpdpwssd %2, %1, %0"));
RHEA_INSTRUCTION(Int8Dot, kInt8, RHEA_X86("vpdpbusd %2, %1, %0"));
#elif HWY_TARGET == HWY_AVX2
RHEA_INSTRUCTION(Int16Dot, kInt16, RHEA_X86("%{vex%} vpdpwssd %2, %1, %0"));
RHEA_INSTRUCTION(Int8Dot, kInt8, RHEA_X86("%{vex%} vpdpbusd %2, %1, %0"));
#elif HWY_TARGET == HWY_NEON
RHEA_INSTRUCTION(Float32Dot, kFloat32, RHEA_ARM("fmla %0.4s, %2.4s, %1.s[0]"));
RHEA_INSTRUCTION(BFloat16Dot, kBFloat16, RHEA_ARM("bfdot %0.4s, %2.8h, %1.2h[0]"));
RHEA_INSTRUCTION(Int8Dot, kInt8, RHEA_ARM("sdot %0.4s, %2.16b, %1.4b[0]"));
#else
RHEA_INSTRUCTION(Float32Dot, kFloat32, sum = hn::MulAdd(hn::Set(Lanes(), a), b, sum));
#endif

// A register tile has kTileRows rows of kTileVectors vectors. One of a single vector needs more rows to hide the latency.
constexpr int kTileRows = 6;
constexpr int kNarrowTileRows = 8;
constexpr int kTileVectors = HWY_TARGET == HWY_AVX3 || HWY_TARGET == HWY_NEON ? 4 : 2;
constexpr std::int64_t kTileColumns = kTileVectors * kLanes;
constexpr std::int64_t kRowsPerCall = 24;

struct Tile {
  std::int64_t row;  // among the RowSums
  std::int64_t column;
  std::int64_t block;
};

HWY_INLINE float word_at(const std::byte* row, std::int64_t index) {
  float word = 0;
  std::memcpy(&word, row + (index * std::int64_t{sizeof(Word)}), sizeof(word));
  return word;
}

HWY_INLINE Floats load_words(const Word* from) {
  return hn::BitCast(Lanes(), hn::LoadU(hn::RebindToUnsigned<Lanes>(), from));
}

HWY_INLINE void add_scaled_integers(Floats integers, Floats scales, float* to) {
  const Floats values = hn::ConvertTo(Lanes(), hn::BitCast(IntLanes(), integers));
  hn::Store(hn::MulAdd(values, scales, hn::Load(Lanes(), to)), Lanes(), to);
}

template <class Dot, int rows, int vectors, bool is_wide>
HWY_INLINE void add_word(const std::byte* const (&left)[rows], std::int64_t word, const Word* panel, Floats* sums) {
  if constexpr (is_wide && kTileColumns < kPanelColumns) {  // the hardware does not prefetch parts of a panel's rows
    constexpr std::int64_t kWordsAhead = 8;
    __builtin_prefetch(panel + (kWordsAhead * kPanelColumns));
  }
  Floats right[vectors];
#pragma GCC unroll 4
  for (int v = 0; v < vectors; ++v) {
    right[v] = load_words(panel + (v * kLanes));
  }
#pragma GCC unroll 32
  for (int i = 0; i < rows * vectors; ++i) {
    sums[i] = Dot::add(sums[i], word_at(left[i / vectors], word), right[i % vectors]);
  }
}

// Adds one block of one register tile. Rows beyond the last repeat it. `is_wide`: the panel has kPanelColumns.
template <class Dot, int rows, int vectors, bool is_wide>
HWY_NOINLINE void add_tile(const PanelProduct& product, const Tile tile, RowSums& target) {
  constexpr std::int64_t kUnrolled = is_wide ? 16 / vectors : 4;
  constexpr bool kIsInteger = Dot::kFormat == kInt16 || Dot::kFormat == kInt8;
  const std::int64_t width = is_wide ? kPanelColumns : product.width;
  // The tiles of the same rows share the work of prefetching the next rows.
  constexpr int kPrefetchedRows = is_wide && kTileColumns < kPanelColumns ? 2 : rows;
  const std::int64_t row_bytes = product.row_bytes;
  const std::int64_t next_row = target.row + tile.row + rows + (tile.column / kTileColumns * kPrefetchedRows % rows);
  const std::byte* const ahead = product.rows + (next_row * row_bytes);
  const bool is_last_tile = tile.column + kTileColumns >= target.columns;
  const std::int64_t scale = product.words + tile.block;
  const Word* const columns = product.panel + tile.column;
  const std::byte* left[rows];
#pragma GCC unroll 8
  for (int r = 0; r < rows; ++r) {
    left[r] = product.rows + ((target.row + HWY_MIN(tile.row + r, target.rows - 1)) * row_bytes);
  }
  Floats sums[rows * vectors];
#pragma GCC unroll 32
  for (int i = 0; i < rows * vectors; ++i) {
    const bool has_start = Dot::kFormat == kInt8;
    sums[i] = has_start ? load_words(columns + ((scale + product.blocks()) * width) + (i % vectors * kLanes)) : hn::Zero(Lanes());
  }
  std::int64_t word = tile.block * product.block_words;
  const std::int64_t end = HWY_MIN(word + product.block_words, product.words);
  const Word* panel = columns + (word * width);
  for (; word + kLineWords <= end; word += kLineWords) {
#pragma GCC unroll 8
    for (int r = 0; r < kPrefetchedRows; ++r) {
      __builtin_prefetch(ahead + (r * row_bytes) + (word * std::int64_t{sizeof(Word)}));
    }
    if (is_last_tile) {
      target.next_panel.advance();
      target.result.advance();
    }
    for (std::int64_t i = word; i < word + kLineWords; i += kUnrolled) {
#pragma GCC unroll 8
      for (std::int64_t j = 0; j < kUnrolled; ++j, panel += width) {
        add_word<Dot, rows, vectors, is_wide>(left, i + j, panel, sums);
      }
    }
  }
  for (; !kIsInteger && word < end; ++word, panel += width) {
    add_word<Dot, rows, vectors, is_wide>(left, word, panel, sums);
  }
  float* const first = target.sums + (tile.row * kPanelColumns) + tile.column;
#pragma GCC unroll 32
  for (int i = 0; i < rows * vectors; ++i) {
    const std::int64_t column = i % vectors * kLanes;
    float* to = first + (i / vectors * kPanelColumns) + column;
    if constexpr (kIsInteger) {
      const Floats of_row = hn::Set(Lanes(), word_at(left[i / vectors], scale));
      add_scaled_integers(sums[i], hn::Mul(of_row, load_words(columns + (scale * width) + column)), to);
    } else {
      hn::Store(hn::Add(sums[i], hn::Load(Lanes(), to)), Lanes(), to);
    }
  }
}

template <class Dot, int vectors, bool is_wide = false>
HWY_INLINE void add_tiles(const PanelProduct& product, RowSums& sums) {
  constexpr int kRows = vectors == 1 ? kNarrowTileRows : kTileRows;
  for (std::int64_t block = 0; block * product.block_words < product.words; ++block) {
    for (std::int64_t row = 0; row < sums.rows; row += kRows) {
      const std::int64_t left = sums.rows - row;
      const auto add = left > 4   ? add_tile<Dot, kRows, vectors, is_wide>
                       : left > 2 ? add_tile<Dot, 4, vectors, is_wide>
                                  : add_tile<Dot, 2, vectors, is_wide>;
      for (std::int64_t column = 0; column < sums.columns; column += vectors * kLanes) {
        add(product, {row, column, block}, sums);
      }
    }
  }
}

// Adapters have few columns, and are never in integers.
template <class Dot>
void add_rows(const PanelProduct& product, RowSums& sums) {
  if constexpr (Dot::kFormat == kFloat32 || Dot::kFormat == kBFloat16) {
    if (sums.columns <= 2 * kLanes) {
      return sums.columns <= kLanes ? add_tiles<Dot, 1>(product, sums) : add_tiles<Dot, 2>(product, sums);
    }
    if (product.width != kPanelColumns) {
      return add_tiles<Dot, kTileVectors>(product, sums);
    }
  }
  add_tiles<Dot, kTileVectors, /*is_wide=*/true>(product, sums);
}

template <class Dot>
GemmKernel kernel_with(std::string_view name) {
  const bool has_small_cache = HWY_TARGET != HWY_AVX3 && Dot::kFormat == kFloat32;
  return {name, Dot::kFormat, add_rows<Dot>, kRowsPerCall, kRowsPerCall, has_small_cache ? 512 : 1024};
}

#if HWY_TARGET == HWY_AVX3
void add_bfloat16_rows_in_amx(const PanelProduct& product, RowSums& sums) {
  add_in_amx(kBFloat16, product, 0, product.words, sums);
}

void add_int8_rows_in_amx(const PanelProduct& product, RowSums& sums) {
  alignas(64) Word integers[GemmKernel::kMaxRows * kPanelColumns];
  RowSums of_block = sums;
  of_block.sums = reinterpret_cast<float*>(integers);
  for (std::int64_t block = 0; block < product.blocks(); ++block) {
    const Word* scales = product.panel + ((product.words + block) * kPanelColumns);
    for (std::int64_t row = 0; row < sums.rows; ++row) {
      std::copy_n(scales + (product.blocks() * kPanelColumns), kPanelColumns, integers + (row * kPanelColumns));
    }
    const std::int64_t first = block * product.block_words;
    add_in_amx(kInt8, product, first, std::min(product.block_words, product.words - first), of_block);
    for (std::int64_t i = 0; i < sums.rows * kPanelColumns; i += kLanes) {
      const std::byte* row = product.rows + ((sums.row + (i / kPanelColumns)) * product.row_bytes);
      const Floats of_row = hn::Set(Lanes(), word_at(row, product.words + block));
      add_scaled_integers(load_words(integers + i), hn::Mul(of_row, load_words(scales + (i % kPanelColumns))), sums.sums + i);
    }
  }
}
#endif

template <class T>
HWY_INLINE void store_rows(const PanelTask& task, const RowSums& sums) {
  const std::int64_t columns = task.columns;
  for (std::int64_t row = 0; row < sums.rows; ++row) {
    const float* from = sums.sums + (row * kPanelColumns);
    const float* initial = task.initial != nullptr ? task.initial + ((sums.row + row) * task.initial_stride) : nullptr;
    T* to = static_cast<T*>(task.result) + ((sums.row + row) * task.result_stride);
    std::int64_t i = 0;
    for (; i + kLanes <= columns; i += kLanes) {
      const Floats sum = hn::Load(Lanes(), from + i);
      store_floats(Lanes(), initial != nullptr ? hn::Add(sum, hn::LoadU(Lanes(), initial + i)) : sum, to + i);
    }
    for (; i < columns; ++i) {
      store_float(initial != nullptr ? from[i] + initial[i] : from[i], to + i);
    }
  }
}

// Returns how often the kernels advance their prefetchers for some rows.
std::int64_t prefetch_calls(const PanelTask& task, std::int64_t rows) {
  return 1 + ((rows + kTileRows - 1) / kTileRows * (task.product.words + task.term.words) / kLineWords);
}

}  // namespace

void multiply_rows(const PanelTask& task) {
  alignas(64) float values[GemmKernel::kMaxRows * kPanelColumns];
  const std::int64_t step = task.kernel != nullptr ? task.kernel->rows : kRowsPerCall;
  const std::int64_t value_bytes = task.rounds_to_bfloat16 ? 2 : 4;
  const std::int64_t stride = value_bytes * task.result_stride;
  const std::int64_t calls = prefetch_calls(task, std::min(step, task.rows));
  RowSums sums{.sums = values, .columns = task.columns, .next_panel = {task.lookahead, prefetch_calls(task, task.rows)}};
  for (; sums.row < task.rows; sums.row += step) {
    sums.rows = std::min(step, task.rows - sums.row);
    sums.result = {{static_cast<char*>(task.result) + (sums.row * stride), sums.rows, value_bytes * task.columns, stride}, calls};
    std::fill_n(values, std::min(step, sums.rows + kNarrowTileRows) * kPanelColumns, 0.0F);
    add_rows<Float32Dot>(task.term, sums);
    if (task.kernel != nullptr) {
      task.kernel->add_rows(task.product, sums);
    }
    if (task.rounds_to_bfloat16) {
      store_rows<at::BFloat16>(task, sums);
    } else {
      store_rows<float>(task, sums);
    }
  }
}

std::vector<GemmKernel> all_kernels() {
  std::vector<GemmKernel> kernels;
#if HWY_TARGET != HWY_SCALAR
  kernels = {kernel_with<Float32Dot>("fp32"), kernel_with<PlainInt16Dot>("int16")};
#endif
#if HWY_TARGET == HWY_AVX3 || HWY_TARGET == HWY_AVX2
  kernels.push_back(kernel_with<PlainInt8Dot>("int8"));
  if (runs_vnni()) {
    kernels.insert(kernels.end(), {kernel_with<Int16Dot>("int16 VNNI"), kernel_with<Int8Dot>("int8 VNNI")});
  }
#endif
#if HWY_TARGET == HWY_AVX3
  if (multiplies_bfloat16()) {
    kernels.push_back(kernel_with<BFloat16Dot>("bf16 AVX-512"));
  }
  if (has_amx()) {
    kernels.push_back({"bf16 AMX", kBFloat16, add_bfloat16_rows_in_amx, GemmKernel::kMaxRows, 32, 1024});
    kernels.push_back({"int8 AMX", kInt8, add_int8_rows_in_amx, GemmKernel::kMaxRows, 32, 1024});
  }
#elif HWY_TARGET == HWY_NEON
  if (has_int8_dot()) {
    kernels.push_back(kernel_with<Int8Dot>("int8 sdot"));
  }
  if (has_arm_bfloat16()) {
    kernels.push_back(kernel_with<BFloat16Dot>("bf16 bfdot"));
  }
#endif
  return kernels;
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(all_kernels);
HWY_EXPORT(multiply_rows);

std::vector<GemmKernel> gemm_kernels(MatmulFormat format) {
  std::vector<GemmKernel> kernels = HWY_DYNAMIC_DISPATCH(all_kernels)();
  std::erase_if(kernels, [format](const GemmKernel& kernel) { return kernel.format != format; });
  return kernels;
}

void multiply_panel(const PanelTask& task) {
  HWY_DYNAMIC_DISPATCH(multiply_rows)(task);
}

}  // namespace rhea::ops::cpu
#endif
