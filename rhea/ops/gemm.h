// Matrix products: factors in any floating dtype, sums always in fp32 (fp64 for fp64).
//
// bf16 on a CPU goes to our own blocks (cpu/packed_gemm.h) where the processor multiplies bf16, else to MKL's bf16 product
// with fp32 result, which libtorch contains on x86: as fast as fp32, and with the same sums. at::mm in bf16 is seven to fifty
// times slower where the processor has no bf16 arithmetic. What neither does (fp16, other processors) is widened to fp32. fp32
// goes to our blocks where there is AVX-512 and the first factor has enough rows, else to at::mm.
#pragma once

#include "rhea/ops/cpu/packed_gemm.h"

#include <ATen/core/Tensor.h>

#include <optional>

namespace rhea::ops {

using cpu::LowRankTerm;

// A second factor [k, n], rounded to `dtype` and packed for num_products products; a single product does that itself.
class PreparedFactor {
 public:
  PreparedFactor(const at::Tensor& b) : b_(b) {}  // NOLINT(google-explicit-constructor): for one product
  PreparedFactor(const at::Tensor& b, at::ScalarType dtype, std::int64_t num_products);

  const std::optional<cpu::PackedFactor>& packed() const { return packed_; }  // otherwise it is tensor():
  const at::Tensor& tensor() const { return b_; }

 private:
  std::optional<cpu::PackedFactor> packed_;
  at::Tensor b_;
};

// a [m, k] times b [k, n], with any strides, rounded once to `dtype`. b is first rounded to a's dtype.
at::Tensor multiply(const at::Tensor& a, const PreparedFactor& b, at::ScalarType dtype);

// The same with a low-rank product of a's dtype added before rounding; on a GPU, after it.
at::Tensor multiply(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype, const LowRankTerm* term);

// The same into result [m, n], which has contiguous rows. On the CPU only.
void multiply_into(const at::Tensor& result, const at::Tensor& a, const at::Tensor& b, const LowRankTerm* term);

// sums [m, n] += a b; sums are contiguous, and fp32 (fp64 for fp64 factors) or the bf16 gradient of a weight.
void multiply_add(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b);

// The dtype that sums over `dtype` are kept in.
at::ScalarType sum_dtype(at::ScalarType dtype);

// Returns bf16 for a weight that is trained in bf16, and otherwise the dtype of sums over `compute_dtype`. FSDP's bf16 copies of
// fp32 weights have fp32 gradients.
at::ScalarType gradient_dtype(const at::Tensor& weight, at::ScalarType compute_dtype = at::kFloat);

}  // namespace rhea::ops
