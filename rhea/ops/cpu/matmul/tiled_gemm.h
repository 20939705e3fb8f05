// The driver of all matmuls that pack their operands: it decides who packs and multiplies what, and a TileKernel does it.
//
// The inner dimension is cut into parts by its length alone, and one task adds the parts of a tile in order. So a result does
// not depend on the number of threads.
#pragma once

#include "rhea/ops/cpu/matmul/lookahead.h"
#include "rhea/ops/cpu/matmul/region.h"
#include "rhea/ops/cpu/matmul/tiling.h"

#include <span>

namespace rhea::ops::cpu {

// a [m, k] b [k, n] + left [m, rank] right [rank, n]. `left` is contiguous and has a's type. The rank may be 0.
struct GemmOperands {
  MatrixView a, b;
  MatrixView left = {}, right = {};
};

// The range [first, first + depth) of the inner dimension.
struct GemmPart {
  GemmOperands operands;
  std::int64_t first = 0, depth = 0;
};

// result = initial + one part's product, for one tile. All pointers are to the tile's first row and column.
struct TileStep {
  MatrixBlock tile;
  std::byte* packed_rows = nullptr;
  std::byte* packed_panel = nullptr;
  const float* initial = nullptr;  // null: zeros. It is the result itself if that is fp32
  std::int64_t initial_stride = 0;
  void* result = nullptr;
  std::int64_t result_stride = 0;
  bool rounds_to_bfloat16 = false;
  Lookahead lookahead = {};
};

class TileKernel {
 public:
  virtual ~TileKernel() = default;

  [[nodiscard]] virtual TileShape shape() const = 0;

  // Returns the depth of the parts of an inner dimension: a multiple of 32.
  [[nodiscard]] virtual std::int64_t part_depth(std::int64_t inner) const = 0;

  // Returns the size of a packed row of a, or 0 if the kernel reads a in place.
  [[nodiscard]] virtual std::int64_t row_bytes(const GemmPart& part) const = 0;

  // Returns the size of a packed panel of b and of the low-rank term: a multiple of 64.
  [[nodiscard]] virtual std::int64_t panel_bytes(const GemmPart& part) const = 0;

  virtual void pack_rows(const GemmPart& part, std::int64_t row, std::int64_t rows, std::byte* out) const = 0;
  virtual void pack_panel(const GemmPart& part, std::int64_t column, std::int64_t columns, std::byte* out) const = 0;
  virtual void multiply(const GemmPart& part, const TileStep& step) const = 0;
};

// Returns the length of the fewest equal parts of `size` that are multiples of `multiple` and at most `limit`.
std::int64_t even_part(std::int64_t size, std::int64_t limit, std::int64_t multiple);

// Adds the tasks of result = the sum of the products, or += with `accumulate`. No matrix is empty. The result has contiguous rows
// and is fp32, or without `accumulate` also bf16, rounded once. Runs the region early if packed operands would take more than
// about 0.75 MiB per thread, but always packs at least one part. A bf16 result may take the memory of an fp32 copy besides.
void add_tiled_gemm(MatmulRegion& region, const TileKernel& kernel, std::span<const GemmOperands> products,
                    const MatrixView& result, bool accumulate);

}  // namespace rhea::ops::cpu
