#include "rhea/ops/cpu/int8/int8_gemm.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/int16_gemm.h"
#include "rhea/ops/cpu/int8/int8_kernels.h"
#include "rhea/ops/cpu/matmul/integer_tiles.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>
#include <array>

namespace rhea::ops::cpu {
namespace {

class Int8Tiles final : public TileKernel {
 public:
  explicit Int8Tiles(bool allows_vnni) : allows_vnni_(allows_vnni) {}

  [[nodiscard]] TileShape shape() const override {
    return {.columns = kPanel, .row_multiple = kStrip, .min_rows = 2 * kStrip, .may_narrow = false};
  }

  [[nodiscard]] std::int64_t part_depth(std::int64_t inner) const override {
    return even_part(inner, kMaxPartDepth, Int8Kernels::kMaxDepth);
  }

  [[nodiscard]] std::int64_t row_bytes(const GemmPart& part) const override {
    return at::divup(part.depth, block_depth(part)) * Int8Kernels::strip_bytes(block_depth(part)) / kStrip;
  }

  [[nodiscard]] std::int64_t panel_bytes(const GemmPart& part) const override {
    return kPanel * (row_bytes(part) + (4 * term_rank(part)));
  }

  void pack_rows(const GemmPart& part, std::int64_t row, std::int64_t rows, std::byte* out) const override {
    const Source tokens{part.operands.a.transposed(), row + rows, kStrip, int8_kernels(allows_vnni_)->pack_activations};
    for (std::int64_t i = 0; i < rows; i += kStrip) {
      pack_strips(part, tokens, row + i, kStrip, out + (i * row_bytes(part)));
    }
  }

  void pack_panel(const GemmPart& part, std::int64_t column, std::int64_t columns, std::byte* out) const override {
    const Source weight{part.operands.b, column + columns, kPanel, int8_kernels(allows_vnni_)->pack_weights};
    const std::int64_t width = weight.matrix.is_transposed ? kStrip : kPanel;  // stored rows are read in long pieces
    for (std::int64_t i = 0; i < kPanel; i += width) {
      pack_strips(part, weight, column + i, width, out + (i / kStrip * Int8Kernels::strip_bytes(block_depth(part))));
    }
    pack_term(part, column, columns, kPanel, out + (kPanel * row_bytes(part)));
  }

  void multiply(const GemmPart& part, const TileStep& step) const override {
    const Int8Kernels& kernels = *int8_kernels(allows_vnni_);
    const std::int64_t depth = block_depth(part);
    const std::int64_t blocks = at::divup(part.depth, depth);
    const std::int64_t bytes = row_bytes(part);
    Prefetcher prefetcher(step.lookahead, blocks * at::divup(step.tile.rows, Int8Kernels::kRowsPerPrefetch));
    for (std::int64_t row = 0; row < step.tile.rows; row += kStrip) {
      const TileTarget target = tile_target(step, row, kStrip);
      kernels.multiply({step.packed_rows + (row * bytes), step.packed_panel, blocks, depth},
                       tile_term(part, step, row, kPanel * bytes), target, prefetcher);
    }
  }

 private:
  static constexpr std::int64_t kStrip = Int8Kernels::kStripWidth;
  static constexpr std::int64_t kPanel = Int8Kernels::kPanelWidth;
  static constexpr std::int64_t kMaxPartDepth = 2048;  // a panel then stays in the L2 cache

  struct Source {
    MatrixView matrix;              // its rows are the inner dimension
    std::int64_t end_column = 0;    // later ones count as zeros
    std::int64_t packed_width = 0;  // of a tile or a panel
    Int8Kernels::PackStrip pack = nullptr;
  };

  static std::int64_t block_depth(const GemmPart& part) {
    return even_part(part.depth, Int8Kernels::kMaxDepth, Int8Kernels::kRotation);
  }

  // Packs `width` columns over all blocks of the part.
  static void pack_strips(const GemmPart& part, const Source& source, std::int64_t column, std::int64_t width, std::byte* out) {
    alignas(64) std::array<float, Int8Kernels::kMaxDepth * kPanel> values;
    const std::int64_t depth = block_depth(part);
    const std::int64_t bytes = Int8Kernels::strip_bytes(depth);
    for (std::int64_t done = 0; done < part.depth; done += depth) {
      const MatrixBlock block{part.first + done, std::min(depth, part.depth - done), column,
                              std::min(width, source.end_column - column)};
      if (block.rows < depth || block.columns < width) {
        std::fill_n(values.data(), depth * width, 0.0F);
      }
      if (block.columns > 0) {
        copy_block(source.matrix, block, values.data(), width);
      }
      for (std::int64_t i = 0; i < width; i += kStrip) {
        source.pack(values.data() + i, width, depth, out + (i / kStrip * bytes));
      }
      out += source.packed_width / kStrip * bytes;
    }
  }

  bool allows_vnni_;
};

}  // namespace

bool has_int8_gemm() {
  return int8_kernels(/*allows_vnni=*/false) != nullptr && !int8_check().failed && has_int16_gemm();
}

void require_int8_gemm(c10::Device device) {
  if (device.is_cuda() || int8_kernels(/*allows_vnni=*/false) == nullptr) {
    fail_usage("the precision int8 needs an x86 CPU with AVX2: use auto on this device");
  }
  if (!has_int8_gemm()) {
    fail("the precision int8 needs a matmul kernel that failed the self-check: use float32, or another machine");
  }
}

const TileKernel& int8_tiles() {
  return unchecked_int8_tiles(int8_check().allows_vnni);
}

const TileKernel& unchecked_int8_tiles(bool allows_vnni) {
  static const Int8Tiles plain(/*allows_vnni=*/false);
  static const Int8Tiles fastest(/*allows_vnni=*/true);
  return allows_vnni ? fastest : plain;
}

}  // namespace rhea::ops::cpu
