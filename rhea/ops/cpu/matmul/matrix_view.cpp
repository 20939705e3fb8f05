#include "rhea/ops/cpu/matmul/matrix_view.h"

#include "rhea/ops/cpu/matmul/lookahead.h"
#include "rhea/ops/cpu/pack_kernels.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kStagedValues = 256;  // of a stored row, on their way through the L1 cache

// Converts pieces of the stored rows of a matrix.
class StoredRowReader {
 public:
  StoredRowReader(const MatrixView& x, bool rounds)
      : x_(x), kernels_(&weight_kernels(x.type)), element_bytes_(x.bytes(1)), rounds_(rounds && x.type != GgmlType::kBF16) {}

  void read(std::int64_t row, std::int64_t first, std::int64_t count, at::BFloat16* out) const {
    unpack(kernels_->unpack_bfloat16s, row, first, count, out);
  }

  void read(std::int64_t row, std::int64_t first, std::int64_t count, float* out) const {
    if (!rounds_) {
      unpack(kernels_->unpack_floats, row, first, count, out);
      return;
    }
    std::array<at::BFloat16, kStagedValues> rounded;
    for (std::int64_t done = 0; done < count; done += kStagedValues) {
      const std::int64_t size = std::min(kStagedValues, count - done);
      read(row, first + done, size, rounded.data());
      weight_kernels(GgmlType::kBF16).unpack_floats(reinterpret_cast<const std::uint8_t*>(rounded.data()), 0, size, out + done);
    }
  }

 private:
  template <class Kernel, class T>
  void unpack(Kernel kernel, std::int64_t row, std::int64_t first, std::int64_t count, T* out) const {
    kernel(x_.data + (row * x_.stride) + (first * element_bytes_), element_bytes_ > 0 ? 0 : first, count, out);
  }

  MatrixView x_;
  const WeightKernels* kernels_;
  std::int64_t element_bytes_;  // 0 if quantized
  bool rounds_;
};

void convert_and_transpose(const StoredRowReader& reader, const MatrixBlock& block, float* out, std::int64_t out_stride) {
  constexpr std::int64_t kStagedRows = 16;
  alignas(64) std::array<float, kStagedRows * kStagedValues> staged;
  for (std::int64_t column = 0; column < block.columns; column += kStagedRows) {
    const std::int64_t width = std::min(kStagedRows, block.columns - column);
    for (std::int64_t row = 0; row < block.rows; row += kStagedValues) {
      const std::int64_t height = std::min(kStagedValues, block.rows - row);
      for (std::int64_t i = 0; i < width; ++i) {
        reader.read(block.column + column + i, block.row + row, height, staged.data() + (i * kStagedValues));
      }
      pack_kernels<float>().floats_of_columns(staged.data(), kStagedValues, height, width, out + (row * out_stride) + column,
                                              out_stride);
    }
  }
}

template <class From>
void widen_block(const MatrixView& x, const MatrixBlock& block, float* out, std::int64_t out_stride) {
  const auto copy = x.is_transposed ? pack_kernels<From>().floats_of_columns : pack_kernels<From>().floats_of_rows;
  copy(x.at<From>(block.row, block.column), x.stride_in<From>(), block.rows, block.columns, out, out_stride);
}

void convert_block(const MatrixView& x, const MatrixBlock& block, bool rounds, float* out, std::int64_t out_stride) {
  if (x.type == GgmlType::kBF16) {
    widen_block<at::BFloat16>(x, block, out, out_stride);
  } else if (x.type == GgmlType::kF32 && !rounds) {
    widen_block<float>(x, block, out, out_stride);
  } else if (const StoredRowReader reader(x, rounds); x.is_transposed) {
    convert_and_transpose(reader, block, out, out_stride);
  } else {
    constexpr std::int64_t kRowsAhead = 8;  // the pieces are too short for the hardware prefetcher
    const std::int64_t ahead = std::min(kRowsAhead, block.rows - 1);
    Prefetcher prefetcher({x.at<char>(block.row + ahead, block.column), block.rows - ahead, x.bytes(block.columns), x.stride},
                          block.rows);
    for (std::int64_t row = 0; row < block.rows; ++row) {
      prefetcher.advance();
      reader.read(block.row + row, block.column, block.columns, out + (row * out_stride));
    }
  }
}

template <class From>
void interleave_rows(const MatrixView& x, const MatrixBlock& block, at::BFloat16* out) {
  const PackKernels<From>& kernels = pack_kernels<From>();
  auto* pairs = reinterpret_cast<std::uint32_t*>(out);
  const std::int64_t even = block.rows / 2 * 2;
  const auto interleave = x.is_transposed ? kernels.pairs_of_columns : kernels.pairs_of_rows;
  interleave(x.at<From>(block.row, block.column), x.stride_in<From>(), even, block.columns, pairs, block.columns);
  if (even < block.rows) {
    std::vector<From> last(2 * block.columns);
    for (std::int64_t i = 0; i < block.columns; ++i) {
      last[i] = *x.at<From>(block.row + even, block.column + i);
    }
    kernels.pairs_of_rows(last.data(), block.columns, 2, block.columns, pairs + (even / 2 * block.columns), 0);
  }
}

void convert_and_interleave(const MatrixView& x, const MatrixBlock& block, at::BFloat16* out) {
  const StoredRowReader reader(x, /*rounds=*/true);
  const auto staged = std::make_unique_for_overwrite<at::BFloat16[]>(kStagedValues * block.columns);
  for (std::int64_t row = 0; row < block.rows; row += kStagedValues) {
    const MatrixBlock part{block.row + row, std::min(kStagedValues, block.rows - row), block.column, block.columns};
    const MatrixBlock stored = x.is_transposed ? part.transposed() : part;
    for (std::int64_t i = 0; i < stored.rows; ++i) {
      reader.read(stored.row + i, stored.column, stored.columns, staged.get() + (i * stored.columns));
    }
    const MatrixView converted{.data = reinterpret_cast<std::uint8_t*>(staged.get()),
                               .type = GgmlType::kBF16,
                               .stride = 2 * stored.columns,
                               .is_transposed = x.is_transposed};
    interleave_rows<at::BFloat16>(converted, {0, part.rows, 0, part.columns}, out + (row * block.columns));
  }
}

bool is_stored_by_rows(const at::Tensor& x) {
  return x.is_contiguous() || (x.stride(1) == 1 && x.stride(0) >= x.size(1));
}

}  // namespace

bool has_unit_stride(const at::Tensor& x) {
  return is_stored_by_rows(x) || (x.stride(0) == 1 && x.stride(1) >= x.size(0));
}

MatrixView view_of(const Weight& matrix) {
  const at::Tensor& x = matrix.tensor;
  const bool is_transposed = !is_stored_by_rows(x);
  std::int64_t stride = x.stride(is_transposed ? 1 : 0);
  if (x.is_contiguous()) {
    stride = x.size(1);  // a dimension of size 1 may have any stride
  }
  return {.data = static_cast<std::uint8_t*>(x.data_ptr()),
          .type = matrix.type(),
          .rows = matrix.rows(),
          .columns = matrix.columns(),
          .stride = stride * x.element_size(),
          .is_transposed = is_transposed};
}

void copy_block(const MatrixView& x, const MatrixBlock& block, float* out, std::int64_t out_stride) {
  convert_block(x, block, /*rounds=*/false, out, out_stride);
}

void copy_rounded_block(const MatrixView& x, const MatrixBlock& block, float* out, std::int64_t out_stride) {
  convert_block(x, block, /*rounds=*/true, out, out_stride);
}

void copy_rows_in_pairs(const MatrixView& x, const MatrixBlock& block, at::BFloat16* out, std::int64_t out_stride) {
  const std::int64_t even = block.columns / 2 * 2;
  // Pairs of stored rows are made in the L1 cache, and then transposed as words.
  constexpr std::int64_t kStagedPairs = 16;
  alignas(64) std::array<std::uint32_t, kStagedPairs * kStagedValues> pairs;
  for (std::int64_t row = 0; x.is_transposed && row < block.rows; row += kStagedValues) {
    const std::int64_t rows = std::min(kStagedValues, block.rows - row);
    for (std::int64_t column = 0; column < even; column += 2 * kStagedPairs) {
      const std::int64_t columns = std::min(2 * kStagedPairs, even - column);
      interleave_rows<at::BFloat16>(x.transposed(), {block.column + column, columns, block.row + row, rows},
                                    reinterpret_cast<at::BFloat16*>(pairs.data()));
      pack_kernels<float>().floats_of_columns(reinterpret_cast<const float*>(pairs.data()), rows, rows, columns / 2,
                                              reinterpret_cast<float*>(out + (row * out_stride) + column), out_stride / 2);
    }
  }
  for (std::int64_t row = 0; row < block.rows; ++row, out += out_stride) {
    if (!x.is_transposed) {
      std::copy_n(x.at<at::BFloat16>(block.row + row, block.column), even, out);
    }
    if (even < block.columns) {
      out[even] = *x.at<at::BFloat16>(block.row + row, block.column + even);
      out[even + 1] = 0;
    }
  }
}

void copy_block_in_pairs(const MatrixView& x, const MatrixBlock& block, at::BFloat16* out) {
  if (x.type == GgmlType::kF32) {
    interleave_rows<float>(x, block, out);
  } else if (x.type == GgmlType::kBF16) {
    interleave_rows<at::BFloat16>(x, block, out);
  } else {
    convert_and_interleave(x, block, out);
  }
}

void round_to_bfloat16(const float* from, std::int64_t count, at::BFloat16* to) {
  weight_kernels(GgmlType::kF32).unpack_bfloat16s(reinterpret_cast<const std::uint8_t*>(from), 0, count, to);
}

}  // namespace rhea::ops::cpu
