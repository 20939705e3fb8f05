// Matrices in the order in which products read their second factor: floats by rows, bf16 by rows of pairs. A pair is the entries
// of one column in rows k and k + 1, the first in the lower half. No tensors here, as in rowwise_kernels.h.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

// T is float or at::BFloat16. Columns are n columns of k entries; a column's entries lie together, columns `stride` apart.
template <class T>
struct PackKernels {
  // pairs [k / 2, n] from k rows, `stride` apart.
  void (*pairs_of_rows)(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, std::uint32_t* pairs);

  // pairs [k / 2, n] from columns.
  void (*pairs_of_columns)(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, std::uint32_t* pairs);

  // out [k, n] from columns, rows of out `out_stride` apart. In bf16 n and out_stride are even.
  void (*transpose_columns)(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, T* out, std::int64_t out_stride);

  // out [k, n] in fp32 from k rows.
  void (*floats_of_rows)(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out, std::int64_t out_stride);
};

// Those for the best instruction set that this processor has.
template <class T>
const PackKernels<T>& pack_kernels();

// Widens n columns of bf16 to out [k, n] in the same pass as it transposes them.
void widen_columns(const at::BFloat16* from, std::int64_t stride, std::int64_t k, std::int64_t n, float* out,
                   std::int64_t out_stride);

}  // namespace rhea::ops::cpu
