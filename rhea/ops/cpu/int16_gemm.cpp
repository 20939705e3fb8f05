#include "rhea/ops/cpu/int16_gemm.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/int16_kernels.h"

#include <ATen/Parallel.h>
#include <ATen/ops/empty.h>

#include <algorithm>
#include <atomic>
#include <vector>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kChunkColumns = Int16Kernels::kChunkColumns;
constexpr std::int64_t kMaxRange = 2048;  // a quantized chunk of the weight then stays in the L2 cache

// Returns the length of the fewest equal parts of `size` that are multiples of 32 and at most `limit`.
std::int64_t even_part(std::int64_t size, std::int64_t limit) {
  return at::divup(at::divup(size, 32), at::divup(size, limit)) * 32;
}

InnerRange inner_range(std::int64_t first, std::int64_t size) {
  const std::int64_t depth = even_part(size, InnerRange::kMaxDepth);
  return {.first = first, .size = size, .blocks = at::divup(size, depth), .depth = depth};
}

// Returns where each chunk of columns starts, and where the last one ends. If the last round of chunks would leave half of the
// threads idle, its chunks are half as wide.
std::vector<std::int64_t> chunk_starts(std::int64_t columns, std::int64_t threads) {
  const std::int64_t in_last_round = columns % (threads * kChunkColumns);
  const std::int64_t narrow_from = 2 * in_last_round <= threads * kChunkColumns ? columns - in_last_round : columns;
  std::vector<std::int64_t> starts;
  for (std::int64_t first = 0; first < columns; first += first < narrow_from ? kChunkColumns : kChunkColumns / 2) {
    starts.push_back(first);
  }
  starts.push_back(columns);
  return starts;
}

// Memory for `count` operands of `width` rows or columns each.
class Int16Buffer {
 public:
  Int16Buffer(std::int64_t count, std::int64_t width, const InnerRange& range)
      : num_scales_(range.blocks * width),
        num_steps_(num_scales_ * range.depth),
        steps_(at::empty({count * num_steps_}, at::kShort)),
        scales_(at::empty({count * num_scales_}, at::kFloat)),
        first_{steps_.mutable_data_ptr<std::int16_t>(), scales_.mutable_data_ptr<float>()} {}

  Int16Operand operator[](std::int64_t i) const { return {first_.steps + (i * num_steps_), first_.scales + (i * num_scales_)}; }

 private:
  std::int64_t num_scales_, num_steps_;  // of one operand
  at::Tensor steps_, scales_;
  Int16Operand first_;  // asking the tensors for each tile would cost 2 % of a step
};

struct Int16Matmul {
  const Int16Kernels& kernels;
  at::Tensor a, result;
  const Weight& weight;
  bool transposed;
  LowRankTerm term;  // contiguous, or undefined

  void add_range(const InnerRange& range) const {
    const Int16Buffer tiles = pack_tiles(range);
    const std::vector<std::int64_t> starts = chunk_starts(result.size(1), at::get_num_threads());
    const std::int64_t chunks = std::ssize(starts) - 1;
    const std::int64_t threads = std::min<std::int64_t>(at::get_num_threads(), chunks);
    const Int16Buffer packed(threads, kChunkColumns, range);
    const auto pack = transposed ? kernels.pack_weight_rows : kernels.pack_weight_columns;
    std::atomic<std::int64_t> next = 0;  // balances threads that wake late or share their core
    at::parallel_for(0, threads, 1, [&](std::int64_t thread, std::int64_t /*end*/) {
      for (std::int64_t chunk = next++; chunk < chunks; chunk = next++) {
        const std::int64_t first = starts[chunk];
        const std::int64_t width = starts[chunk + 1] - first;
        pack(weight.cpu_rows(), weight_kernels(weight.type()), first, width, range, packed[thread]);
        multiply_columns(tiles, packed[thread], range, first, width);
      }
    });
  }

  Int16Buffer pack_tiles(const InnerRange& range) const {
    const std::int64_t rows = a.size(0), step = kernels.tile_rows;
    Int16Buffer tiles(at::divup(rows, step), step, range);
    at::parallel_for(0, at::divup(rows, step), 16, [&](std::int64_t begin, std::int64_t end) {
      for (std::int64_t i = begin; i < end; ++i) {
        const float* first = a.const_data_ptr<float>() + i * step * a.stride(0);
        kernels.pack_tile(first, a.stride(0), std::min(step, rows - i * step), range, tiles[i]);
      }
    });
    return tiles;
  }

  void multiply_columns(const Int16Buffer& tiles, Int16Operand chunk, const InnerRange& range, std::int64_t first,
                        std::int64_t width) const {
    const std::int64_t rows = result.size(0), columns = result.size(1), step = kernels.tile_rows;
    const std::int64_t rank = range.first == 0 && term.left.defined() ? term.left.size(1) : 0;
    std::vector<float> right(static_cast<std::size_t>(rank * kChunkColumns));
    const float* all_right = rank > 0 ? term.right.const_data_ptr<float>() : nullptr;
    for (std::int64_t r = 0; r < rank; ++r) {
      std::copy_n(all_right + r * columns + first, width, right.begin() + r * kChunkColumns);
    }
    const float* left = rank > 0 ? term.left.const_data_ptr<float>() : nullptr;
    float* c = result.mutable_data_ptr<float>() + first;
    for (std::int64_t row = 0, tile = 0; row < rows; row += step, ++tile) {
      kernels.multiply(tiles[tile], chunk, range, {left + row * rank, right.data(), rank},
                       {c + row * columns, columns, std::min(step, rows - row), width, /*accumulate=*/range.first > 0});
    }
  }
};

}  // namespace

bool has_int16_gemm() {
  return int16_kernels() != nullptr;
}

bool int16_gemm_is_faster() {
#if defined(__x86_64__)
  // Without VNNI, a multiply and an add replace two FMAs. That gains only with more than two vector pipes: not with AVX-512, and
  // not on AMD before Zen 3, which has a single integer multiplier.
  const bool is_early_amd = __builtin_cpu_is("amdfam15h") || __builtin_cpu_is("amdfam17h");
  return has_int16_gemm() && (has_avx512() ? has_avx512_vnni() : __builtin_cpu_supports("avx2") && !is_early_amd);
#else
  return false;
#endif
}

at::Tensor int16_gemm(const at::Tensor& a, const Weight& weight, bool transposed, const LowRankTerm* term) {
  const std::int64_t inner = a.size(1), columns = transposed ? weight.rows() : weight.columns();
  const WorkScope scope(Work::kMatmul, [&] {
    const std::int64_t per_column = a.numel() + (term != nullptr ? term->left.numel() : 0);
    return WorkAmount{.flops = 2.0 * static_cast<double>(per_column) * static_cast<double>(columns)};
  });
  const Int16Matmul matmul{
      .kernels = *int16_kernels(),
      .a = a.stride(1) == 1 ? a : a.contiguous(),
      .result = at::empty({a.size(0), columns}, a.options()),
      .weight = weight,
      .transposed = transposed,
      .term = term != nullptr ? LowRankTerm{term->left.contiguous(), term->right.contiguous()} : LowRankTerm()};
  if (a.numel() == 0 || columns == 0) {
    return matmul.result.zero_();
  }
  const std::int64_t step = even_part(inner, kMaxRange);
  for (std::int64_t first = 0; first < inner; first += step) {
    matmul.add_range(inner_range(first, std::min(step, inner - first)));
  }
  return matmul.result;
}

}  // namespace rhea::ops::cpu
