// Matrices as the tasks of a matmul see them: plain pointers, since asking a tensor costs as much as a small tile.
#pragma once

#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea::ops::cpu {

// A rectangle of a matrix.
struct MatrixBlock {
  std::int64_t row = 0, rows = 0;
  std::int64_t column = 0, columns = 0;

  [[nodiscard]] MatrixBlock transposed() const { return {column, columns, row, rows}; }
  bool operator==(const MatrixBlock&) const = default;
};

struct MatrixView {
  std::uint8_t* data = nullptr;
  GgmlType type = GgmlType::kF32;
  std::int64_t rows = 0, columns = 0;
  std::int64_t stride = 0;     // in bytes, from one stored row to the next
  bool is_transposed = false;  // the stored rows are its columns

  [[nodiscard]] MatrixView transposed() const { return {data, type, columns, rows, stride, !is_transposed}; }

  // Returns the address of an element, or of the quantized block that holds it.
  template <class T>
  [[nodiscard]] T* at(std::int64_t row, std::int64_t column) const {
    return reinterpret_cast<T*>(data + (is_transposed ? (column * stride) + bytes(row) : (row * stride) + bytes(column)));
  }

  template <class T>
  [[nodiscard]] std::int64_t stride_in() const {
    return stride / static_cast<std::int64_t>(sizeof(T));
  }

  [[nodiscard]] std::int64_t bytes(std::int64_t elements) const {
    return elements / ggml_block(type).elements * ggml_block(type).bytes;
  }

  bool operator==(const MatrixView&) const = default;
};

// Tells whether a matrix has contiguous rows or columns, as view_of() needs.
bool has_unit_stride(const at::Tensor& x);

// The matrix is on the CPU, and not fp64.
MatrixView view_of(const Weight& matrix);

// Copies a block to rows that lie out_stride apart. In a quantized matrix, it starts and ends at multiples of 32 of a stored row.
void copy_block(const MatrixView& x, const MatrixBlock& block, float* out, std::int64_t out_stride);

// The same, with each value rounded to bf16 first.
void copy_rounded_block(const MatrixView& x, const MatrixBlock& block, float* out, std::int64_t out_stride);

// The same for a bf16 matrix and an even out_stride. An odd last column is paired with zeros.
void copy_rows_in_pairs(const MatrixView& x, const MatrixBlock& block, at::BFloat16* out, std::int64_t out_stride);

// Rounds a block to bf16 and interleaves pairs of its rows (pack_kernels.h). An odd last row is paired with zeros.
void copy_block_in_pairs(const MatrixView& x, const MatrixBlock& block, at::BFloat16* out);

void round_to_bfloat16(const float* from, std::int64_t count, at::BFloat16* to);

}  // namespace rhea::ops::cpu
