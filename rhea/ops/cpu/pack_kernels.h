// Matrices in the order in which products read their second factor: floats by rows, bf16 by rows of pairs. A pair is the entries
// of one column in rows k and k + 1, the first in the lower half. No tensors here, as in rowwise_kernels.h.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

// T is float or at::BFloat16. Columns are n columns of k entries; a column's entries lie together, columns `stride` apart.
template <class T>
struct PackKernels {
  template <class Out>
  using Copy = void (*)(const T* from, std::int64_t stride, std::int64_t k, std::int64_t n, Out* out, std::int64_t out_stride);

  Copy<std::uint32_t> pairs_of_rows, pairs_of_columns;  // to [k / 2, n], for an even k
  Copy<float> floats_of_rows, floats_of_columns;        // to [k, n]
};

// Those for the best instruction set that this processor has.
template <class T>
const PackKernels<T>& pack_kernels();

}  // namespace rhea::ops::cpu
