#include "rhea/ops/gemm.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/lora/skinny_gemm.h"
#include "rhea/ops/cpu/pack_panel.h"
#include "rhea/ops/cpu/panel_gemm.h"
#include "rhea/ops/device/capabilities.h"

#include <ATen/ops/addmm.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/mm.h>

#include <algorithm>
#include <limits>

// Exported by libtorch_cpu where it is built with MKL; null elsewhere. Sizes are 32-bit (MKL's LP64 interface).
extern "C" __attribute__((weak)) void cblas_gemm_bf16bf16f32(int layout, int transpose_a, int transpose_b, int m, int n, int k,
                                                             float alpha, const void* a, int lda, const void* b, int ldb,
                                                             float beta, float* c, int ldc);

namespace rhea::ops {
namespace {

constexpr int kRowMajor = 101, kNoTranspose = 111, kTranspose = 112;

struct Factor {
  at::Tensor keep_alive;
  int transpose;
  int stride;
};

bool fits_int(std::int64_t n) {
  return n <= std::numeric_limits<int>::max();
}

// A matrix as BLAS takes it: rows or columns contiguous.
Factor as_factor(const at::Tensor& x) {
  const std::int64_t rows = x.size(0), columns = x.size(1);
  if (x.stride(1) == 1 && x.stride(0) >= columns && fits_int(x.stride(0))) {
    return {x, kNoTranspose, static_cast<int>(x.stride(0))};
  }
  if (x.stride(0) == 1 && x.stride(1) >= rows && fits_int(x.stride(1))) {
    return {x, kTranspose, static_cast<int>(x.stride(1))};
  }
  return {x.contiguous(), kNoTranspose, static_cast<int>(columns)};
}

bool goes_to_mkl(const at::Tensor& a, const at::Tensor& b) {
  return a.is_cpu() && a.scalar_type() == at::kBFloat16 && cblas_gemm_bf16bf16f32 != nullptr && fits_int(a.size(0)) &&
         fits_int(a.size(1)) && fits_int(b.size(1)) && a.numel() > 0 && b.numel() > 0;
}

void mkl_bfloat16(const at::Tensor& a, const at::Tensor& b, float beta, const at::Tensor& c) {
  const Factor fa = as_factor(a), fb = as_factor(b);
  cblas_gemm_bf16bf16f32(kRowMajor, fa.transpose, fb.transpose, static_cast<int>(a.size(0)), static_cast<int>(b.size(1)),
                         static_cast<int>(a.size(1)), 1.0F, fa.keep_alive.const_data_ptr(), fa.stride,
                         fb.keep_alive.const_data_ptr(), fb.stride, beta, c.data_ptr<float>(), static_cast<int>(c.stride(0)));
}

// A block of rows at a time, so that the fp32 sums stay in the cache until they are rounded.
void mkl_rounded(const at::Tensor& a, const at::Tensor& b, const at::Tensor& result, const LowRankTerm* term) {
  constexpr std::int64_t kBlockSums = std::int64_t{1} << 20;
  const bool is_float = result.scalar_type() == at::kFloat;
  const std::int64_t rows = a.size(0), columns = b.size(1);
  const std::int64_t step = std::min(rows, std::max<std::int64_t>(256, kBlockSums / columns));
  const at::Tensor sums = is_float ? result : at::empty({step, columns}, a.options().dtype(at::kFloat));
  for (std::int64_t row = 0; row < rows; row += step) {
    const std::int64_t count = std::min(step, rows - row);
    const at::Tensor target = sums.narrow(0, is_float ? row : 0, count);
    mkl_bfloat16(a.narrow(0, row, count), b, 0.0F, target);
    if (term != nullptr) {
      mkl_bfloat16(term->left.narrow(0, row, count), term->right, 1.0F, target);
    }
    if (!is_float) {
      result.narrow(0, row, count).copy_(target);
    }
  }
}

bool has_unit_stride(const at::Tensor& x) {
  return (x.stride(1) == 1 && x.stride(0) >= x.size(1)) || (x.stride(0) == 1 && x.stride(1) >= x.size(0));
}

// Packing in fp32 is a copy, which fewer rows of the first factor do not pay for; bf16 is made of fp32 in any case.
constexpr std::int64_t kRowsThatPay = 128;

bool can_be_packed(at::ScalarType dtype, const at::Tensor& b, std::int64_t rows) {
  const bool has_type = dtype == at::kBFloat16 ? b.scalar_type() == at::kBFloat16 || b.scalar_type() == at::kFloat
                                               : dtype == at::kFloat && b.scalar_type() == at::kFloat && rows >= kRowsThatPay;
  return has_type && b.is_cpu() && b.numel() > 0 && has_unit_stride(b) && cpu::has_packed_gemm(dtype);
}

// A few transposed rows, as in LoRA's gradients, are cheap to copy, and the fastest kernel needs contiguous rows.
at::Tensor with_unit_stride(const at::Tensor& a) {
  constexpr std::int64_t kFewRows = 64;
  return has_unit_stride(a) && a.size(0) > kFewRows ? a : cpu::contiguous_rows(a);
}

// MKL writes wide results slowly, whose rows lie far apart: 256 x 50257 from 768 at 122 GFLOP/s whole and at 177 so.
void write_by_columns(const at::Tensor& result, const at::Tensor& a, const at::Tensor& b) {
  constexpr std::int64_t kWideColumns = 1024;
  const std::int64_t columns = b.size(1);
  const std::int64_t step = a.scalar_type() == at::kFloat && columns >= 8 * kWideColumns ? kWideColumns : columns;
  for (std::int64_t column = 0; column < columns; column += step) {
    const std::int64_t count = std::min(step, columns - column);
    at::Tensor part = result.narrow(1, column, count);
    at::mm_out(part, a, b.narrow(1, column, count));
  }
}

// result [m, n] = a b + term on the CPU, rounded once. result has contiguous rows.
void write_product(const at::Tensor& result, const at::Tensor& a, const at::Tensor& b, const LowRankTerm* term) {
  const at::ScalarType dtype = result.scalar_type(), from = a.scalar_type();
  if (term == nullptr && cpu::has_kernels_for(result) && cpu::is_skinny(a, b)) {
    cpu::skinny_gemm(a, b, result);
  } else if (can_be_packed(from, b, a.size(0)) && cpu::has_kernels_for(result)) {
    cpu::packed_gemm(with_unit_stride(a), b, /*accumulate=*/false, result, term);
  } else if (b.scalar_type() != from) {
    write_product(result, a, b.to(from), term);
  } else if (goes_to_mkl(a, b)) {
    mkl_rounded(a, b, result, term);
  } else if (at::isReducedFloatingType(from)) {
    const LowRankTerm wide = term == nullptr ? LowRankTerm() : LowRankTerm{term->left.to(at::kFloat), term->right.to(at::kFloat)};
    write_product(result, a.to(at::kFloat), b.to(at::kFloat), term == nullptr ? nullptr : &wide);
  } else if (dtype != from) {
    const at::Tensor sums = at::empty(result.sizes(), a.options());
    write_product(sums, a, b, term);
    result.copy_(sums);
  } else {
    write_by_columns(result, a, b);
    if (term != nullptr) {
      result.addmm_(term->left, term->right);
    }
  }
}

// Elsewhere. ATen has products with a wider result on CUDA only.
at::Tensor product_by_aten(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype) {
  if (a.is_cuda() && dtype == at::kFloat && a.scalar_type() != at::kFloat) {
    const at::Tensor rounded = b.to(a.scalar_type());
    return has_fp32_output_matmul(a.device(), a.scalar_type()) ? at::mm(a, rounded, at::kFloat)
                                                               : at::mm(a.to(at::kFloat), rounded.to(at::kFloat));
  }
  return at::mm(a, b.to(a.scalar_type())).to(dtype);
}

void add_product(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b);

at::Tensor product(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype, const LowRankTerm* term = nullptr) {
  if (a.is_cpu()) {
    const at::Tensor result = at::empty({a.size(0), b.size(1)}, a.options().dtype(dtype));
    write_product(result, a, b, term);
    return result;
  }
  at::Tensor result = product_by_aten(a, b, dtype);
  if (term != nullptr) {
    add_product(result, term->left, term->right);
  }
  return result;
}

// Works on some rows at a time, so that no fp32 tensor has the size of the sums.
void add_to_bfloat16(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b) {
  constexpr std::int64_t kBlockSums = std::int64_t{1} << 22;
  const std::int64_t step = std::max<std::int64_t>(256, kBlockSums / std::max<std::int64_t>(1, b.size(1)));
  for (std::int64_t row = 0; row < a.size(0); row += step) {
    const at::Tensor part = sums.narrow(0, row, std::min(step, a.size(0) - row));
    const at::Tensor wide = part.to(at::kFloat);
    add_product(wide, a.narrow(0, row, part.size(0)), b);
    part.copy_(wide);
  }
}

void add_product(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b) {
  if (sums.scalar_type() == at::kBFloat16 && (sums.is_cpu() || a.scalar_type() != at::kBFloat16)) {
    add_to_bfloat16(sums, a, b);
  } else if (sums.scalar_type() == at::kFloat && can_be_packed(a.scalar_type(), b, a.size(0))) {
    cpu::packed_gemm(with_unit_stride(a), b, /*accumulate=*/true, sums);
  } else if (b.scalar_type() != a.scalar_type()) {
    add_product(sums, a, b.to(a.scalar_type()));
  } else if (goes_to_mkl(a, b)) {
    mkl_bfloat16(a, b, 1.0F, sums);
  } else if (a.scalar_type() == sums.scalar_type()) {
    sums.addmm_(a, b);
  } else if (a.is_cuda() && sums.scalar_type() == at::kFloat && has_fp32_output_addmm(a.device(), a.scalar_type())) {
    at::Tensor out = sums;
    at::addmm_out(out, out, a, b, at::kFloat);
  } else {
    sums.add_(product(a, b, sums.scalar_type()));
  }
}

// Of a [m, k] and a factor of so many columns.
WorkScope product_scope(const at::Tensor& a, std::int64_t columns, const LowRankTerm* term = nullptr) {
  return WorkScope(Work::kMatmul, [&] {
    const std::int64_t per_column = a.numel() + (term != nullptr ? term->left.numel() : 0);
    return WorkAmount{.flops = 2.0 * static_cast<double>(per_column) * static_cast<double>(columns)};
  });
}

}  // namespace

at::ScalarType sum_dtype(at::ScalarType dtype) {
  return dtype == at::kDouble ? at::kDouble : at::kFloat;
}

at::ScalarType gradient_dtype(const at::Tensor& weight, at::ScalarType compute_dtype) {
  const bool has_own_dtype = weight.requires_grad() && weight.is_leaf();
  const at::ScalarType dtype = has_own_dtype ? weight.grad_dtype().value_or(weight.scalar_type()) : weight.scalar_type();
  return dtype == at::kBFloat16 ? dtype : sum_dtype(compute_dtype);
}

PreparedFactor::PreparedFactor(const at::Tensor& b, at::ScalarType dtype, std::int64_t num_products) {
  if (num_products == 1) {
    b_ = b;
    return;
  }
  const WorkScope scope(Work::kMatmul);
  // In fp32 each product packs for itself: two copies of a large head's weight cost more memory than they save time.
  // So does panel_gemm(), whose sums must not depend on the number of products.
  if (dtype == at::kBFloat16 && can_be_packed(dtype, b, 1) && !cpu::has_panel_gemm(dtype)) {
    packed_ = cpu::pack_factor(b, dtype);
  } else {
    b_ = b.to(dtype);
  }
}

at::Tensor multiply(const at::Tensor& a, const PreparedFactor& b, at::ScalarType dtype) {
  if (!b.packed()) {
    return multiply(a, b.tensor(), dtype, nullptr);
  }
  const std::int64_t columns = b.packed()->n;
  const WorkScope scope = product_scope(a, columns);
  // Anything but bf16 by way of fp32, which holds the sums as they are.
  const at::ScalarType written = dtype == at::kBFloat16 ? at::kBFloat16 : at::kFloat;
  const at::Tensor result = at::empty({a.size(0), columns}, a.options().dtype(written));
  cpu::packed_gemm(with_unit_stride(a), *b.packed(), /*accumulate=*/false, result);
  return result.to(dtype);
}

at::Tensor multiply(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype, const LowRankTerm* term) {
  const WorkScope scope = product_scope(a, b.size(1), term);
  return product(a, b, dtype, term);
}

void multiply_into(const at::Tensor& result, const at::Tensor& a, const at::Tensor& b, const LowRankTerm* term) {
  const WorkScope scope = product_scope(a, b.size(1), term);
  write_product(result, a, b, term);
}

void multiply_add(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b) {
  const WorkScope scope = product_scope(a, b.size(1));
  add_product(sums, a, b);
}

}  // namespace rhea::ops
