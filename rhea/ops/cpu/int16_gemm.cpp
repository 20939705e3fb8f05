#include "rhea/ops/cpu/int16_gemm.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/int16/block_packers.h"
#include "rhea/ops/cpu/int16_kernels.h"
#include "rhea/ops/cpu/matmul/integer_tiles.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>

namespace rhea::ops::cpu {
namespace {

// A packed tile or panel holds its int16 values, then its scales.
class Int16Tiles final : public TileKernel {
 public:
  explicit Int16Tiles(bool allows_vnni) : allows_vnni_(allows_vnni) {}

  [[nodiscard]] TileShape shape() const override { return {kColumns, int16_kernels(allows_vnni_)->tile_rows, 24}; }

  [[nodiscard]] std::int64_t part_depth(std::int64_t inner) const override {
    return even_part(inner, kMaxPartDepth, block_multiple(inner));
  }

  [[nodiscard]] std::int64_t row_bytes(const GemmPart& part) const override {
    const InnerRange range = range_of(part);
    return at::divup(range.blocks * ((2 * range.depth) + 4), 32) * 32;
  }

  [[nodiscard]] std::int64_t panel_bytes(const GemmPart& part) const override {
    return kColumns * (row_bytes(part) + (4 * term_rank(part)));
  }

  void pack_rows(const GemmPart& part, std::int64_t row, std::int64_t rows, std::byte* out) const override {
    const Int16Kernels& kernels = *int16_kernels(allows_vnni_);
    const MatrixView& a = part.operands.a;
    const InnerRange range = range_of(part);
    const std::int64_t bytes = row_bytes(part);
    for (std::int64_t i = 0; i < rows; i += kernels.tile_rows) {
      kernels.pack_tile(a.at<float>(row + i, 0), a.stride_in<float>(), std::min(kernels.tile_rows, rows - i), range,
                        operand_at(out + (i * bytes), kernels.tile_rows, range));
    }
  }

  void pack_panel(const GemmPart& part, std::int64_t column, std::int64_t columns, std::byte* out) const override {
    const MatrixView& b = part.operands.b;
    const InnerRange range = range_of(part);
    const WeightRows stored{b.data, b.stride, b.is_transposed ? b.rows : b.columns};
    const BlockPackers* packers = block_packers(b.type);
    if (packers != nullptr && b.rows % 32 == 0 && b.columns % 32 == 0) {
      (b.is_transposed ? packers->rows : packers->columns)(stored, column, columns, range, operand_at(out, kColumns, range));
    } else {
      const Int16Kernels& kernels = *int16_kernels(allows_vnni_);
      const auto pack = b.is_transposed ? kernels.pack_weight_rows : kernels.pack_weight_columns;
      pack(stored, weight_kernels(b.type), column, columns, range, operand_at(out, kColumns, range));
    }
    pack_term(part, column, columns, kColumns, out + (kColumns * row_bytes(part)));
  }

  void multiply(const GemmPart& part, const TileStep& step) const override {
    const Int16Kernels& kernels = *int16_kernels(allows_vnni_);
    const InnerRange range = range_of(part);
    const std::int64_t bytes = row_bytes(part);
    const std::int64_t tiles = at::divup(step.tile.rows, kernels.tile_rows);
    const bool is_packed = step.lookahead.count == 1;
    const std::int64_t calls = tiles * range.blocks * at::divup(step.tile.columns, kernels.tile_columns);
    Prefetcher prefetcher(is_packed ? Lookahead() : step.lookahead, calls);
    for (std::int64_t row = 0; row < step.tile.rows; row += kernels.tile_rows) {
      TileTarget target = tile_target(step, row, kernels.tile_rows);
      if (is_packed && tiles > 1) {  // the next panel of a PackedWeight
        target.ahead = step.lookahead.first + (row / kernels.tile_rows * step.lookahead.bytes / tiles);
        target.ahead_parts = tiles;
      }
      kernels.multiply(operand_at(step.packed_rows + (row * bytes), kernels.tile_rows, range),
                       operand_at(step.packed_panel, kColumns, range), range, tile_term(part, step, row, kColumns * bytes),
                       target, prefetcher);
    }
  }

 private:
  static constexpr std::int64_t kColumns = Int16Kernels::kChunkColumns;
  static constexpr std::int64_t kMaxPartDepth = 2048;  // a panel then stays in the L2 cache

  static constexpr std::int64_t kSuperBlock = 256;  // of ggml's K types

  static std::int64_t block_multiple(std::int64_t inner) { return inner % kSuperBlock == 0 ? kSuperBlock : 32; }

  static InnerRange range_of(const GemmPart& part) {
    const std::int64_t depth = part.depth % kSuperBlock == 0 ? kSuperBlock : even_part(part.depth, InnerRange::kMaxDepth, 32);
    return {.first = part.first, .size = part.depth, .blocks = at::divup(part.depth, depth), .depth = depth};
  }

  static Int16Operand operand_at(std::byte* packed, std::int64_t width, const InnerRange& range) {
    return {reinterpret_cast<std::int16_t*>(packed), reinterpret_cast<float*>(packed + (2 * width * range.blocks * range.depth))};
  }

  bool allows_vnni_;
};

}  // namespace

bool has_int16_gemm() {
  return int16_kernels(/*allows_vnni=*/false) != nullptr && !int16_check().failed;
}

void require_int16_gemm(c10::Device device, std::string_view request) {
  if (device.is_cuda() || int16_kernels(/*allows_vnni=*/false) == nullptr) {
    fail_usage("{} needs a CPU with SIMD instructions: use auto on this device", request);
  }
  if (!has_int16_gemm()) {
    fail("{} needs a matmul kernel that failed the self-check: use float32, or another machine", request);
  }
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

const TileKernel& int16_tiles() {
  return unchecked_int16_tiles(int16_check().allows_vnni);
}

const TileKernel& unchecked_int16_tiles(bool allows_vnni) {
  static const Int16Tiles plain(/*allows_vnni=*/false);
  static const Int16Tiles fastest(/*allows_vnni=*/true);
  return allows_vnni ? fastest : plain;
}

}  // namespace rhea::ops::cpu
