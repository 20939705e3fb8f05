// The innermost loops of all packed matmuls.
//
// Every format multiplies one 32-bit word of a row by a vector of words: one fp32 value, two bf16 or int16, or four int8. So all
// formats share one panel layout, [words, columns], one loop and one epilogue, and differ in one instruction. In an integer
// format, a row or column is cut into blocks that are summed exactly. Its values are followed by an fp32 scale per block, and in
// int8 by the sum that each block starts from.
#pragma once

#include "rhea/ops/cpu/matmul/lookahead.h"
#include "rhea/ops/matmul_format.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace rhea::ops::cpu {

using Word = std::uint32_t;

inline constexpr std::int64_t kPanelColumns = 64;
inline constexpr std::int64_t kLineWords = 16;  // of a cache line

// Rows times a panel. The kernels read kPanelColumns words from the start of each row of the panel.
struct PanelProduct {
  const std::byte* rows = nullptr;
  std::int64_t row_bytes = 0;  // from one row to the next
  const Word* panel = nullptr;
  std::int64_t width = 0;  // from one row of the panel to the next
  std::int64_t words = 0;
  std::int64_t block_words = 0;

  [[nodiscard]] std::int64_t blocks() const { return (words + block_words - 1) / block_words; }
};

// The accumulators of some rows, [rows, kPanelColumns], and the memory to prefetch while they are computed.
struct RowSums {
  float* sums = nullptr;
  std::int64_t row = 0;
  std::int64_t rows = 0;
  std::int64_t columns = 0;
  Prefetcher next_panel;
  Prefetcher result = {{}, 1};
};

struct GemmKernel {
  static constexpr std::int64_t kMaxRows = 128;

  std::string_view name;
  MatmulFormat format = MatmulFormat::kFloat32;
  void (*add_rows)(const PanelProduct& product, RowSums& sums) = nullptr;
  std::int64_t rows = 0;          // of one call, at most
  std::int64_t row_multiple = 0;  // that a task should have
  std::int64_t part_words = 0;    // of the deepest panel, which stays in the L2 cache beside the next one
};

// Returns this CPU's kernels for a format, from the plainest to the fastest. Those of an integer format give the same bits.
std::vector<GemmKernel> gemm_kernels(MatmulFormat format);

// Computes result = initial + product + term, each [rows, columns]. The term is in fp32. Either may have no words.
struct PanelTask {
  const GemmKernel* kernel = nullptr;  // of the product
  std::int64_t rows = 0;
  std::int64_t columns = 0;
  PanelProduct product = {};
  PanelProduct term = {};
  const float* initial = nullptr;  // null: zeros
  std::int64_t initial_stride = 0;
  void* result = nullptr;
  std::int64_t result_stride = 0;
  bool rounds_to_bfloat16 = false;  // else the result is fp32
  Lookahead lookahead = {};         // prefetched meanwhile
};

void multiply_panel(const PanelTask& task);

}  // namespace rhea::ops::cpu
