#include "rhea/ops/cpu/pack_panel.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/pack_kernels.h"

#include <ATen/ops/empty.h>

#include <algorithm>
#include <vector>

namespace rhea::ops::cpu {
namespace {

// Part of a panel of b as the kernel reads it: k rows of `width` columns.
void pack_part(const float* b, std::int64_t row_stride, std::int64_t column_stride, std::int64_t k, std::int64_t width,
               float* out) {
  if (column_stride != 1) {
    pack_kernels<float>().transpose_columns(b, column_stride, k, width, out, width);
    return;
  }
  for (std::int64_t row = 0; row < k; ++row) {
    std::copy_n(b + row * row_stride, width, out + row * width);
  }
}
template <class From>
void pack_part(const From* b, std::int64_t row_stride, std::int64_t column_stride, std::int64_t k, std::int64_t width,
               at::BFloat16* out) {
  const PackKernels<From>& kernels = pack_kernels<From>();
  auto* pairs = reinterpret_cast<std::uint32_t*>(out);
  const std::int64_t even = k / 2 * 2;
  if (column_stride != 1) {
    kernels.pairs_of_columns(b, column_stride, even, width, pairs);
  } else {
    kernels.pairs_of_rows(b, row_stride, even, width, pairs);
  }
  if (even < k) {  // the last row of an odd number, in pairs with zeros
    std::vector<From> last(2 * width);
    for (std::int64_t i = 0; i < width; ++i) {
      last[i] = b[even * row_stride + i * column_stride];
    }
    kernels.pairs_of_rows(last.data(), width, 2, width, pairs + even / 2 * width);
  }
}

}  // namespace

void pack_panel(const at::Tensor& b, std::int64_t row, std::int64_t rows, std::int64_t column, std::int64_t columns, float* out) {
  pack_part(b.const_data_ptr<float>() + (row * b.stride(0)) + (column * b.stride(1)), b.stride(0), b.stride(1), rows, columns,
            out);
}

void pack_panel(const at::Tensor& b, std::int64_t row, std::int64_t rows, std::int64_t column, std::int64_t columns,
                at::BFloat16* out) {
  with_element_type(b.scalar_type(), [&]<class From>(From) {
    const From* first = b.const_data_ptr<From>() + (row * b.stride(0)) + (column * b.stride(1));
    pack_part(first, b.stride(0), b.stride(1), rows, columns, out);
  });
}

at::Tensor contiguous_rows(const at::Tensor& x) {
  if (!has_kernels_for(x) || x.is_contiguous() || x.stride(0) != 1 || x.size(1) % 2 != 0) {
    return x.contiguous();
  }
  const at::Tensor copy = at::empty(x.sizes(), x.options());
  with_element_type(x.scalar_type(), [&]<class T>(T) {
    pack_kernels<T>().transpose_columns(x.const_data_ptr<T>(), x.stride(1), x.size(0), x.size(1), copy.mutable_data_ptr<T>(),
                                        x.size(1));
  });
  return copy;
}

}  // namespace rhea::ops::cpu
