#include "rhea/ops/gemm.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/matmul/tiled_gemm.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/panel_cache.h"

#include <ATen/ops/addmm.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/mm.h>

#include <algorithm>
#include <vector>

namespace rhea::ops {
namespace {

// Chooses the format of a matmul, and returns its kernel. Null: ATen multiplies.
const cpu::GemmKernel* choose_kernel(const Matmul& matmul, at::ScalarType dtype) {
  const at::Tensor& a = matmul.a;
  const at::Tensor& b = matmul.b.tensor;
  const bool can_read_b = matmul.b.has_kernels() || cpu::has_kernels_for(b);
  const bool can_write = dtype == at::kFloat || dtype == at::kBFloat16;
  if (!cpu::has_kernels_for(a) || !can_read_b || !can_write || a.numel() == 0 || b.numel() == 0) {
    return nullptr;
  }
  const IntegerFormats& formats = matmul.b.formats;
  const MatmulFormat of_activations = a.scalar_type() == at::kBFloat16 ? MatmulFormat::kBFloat16 : MatmulFormat::kFloat32;
  const cpu::GemmKernel* kernel =
      cpu::checked_kernel((matmul.transposed ? formats.forward : formats.backward).value_or(of_activations));
  return kernel != nullptr ? kernel : cpu::checked_kernel(MatmulFormat::kFloat32);
}

cpu::MatrixView contiguous_view(cpu::MatmulRegion& region, const at::Tensor& x) {
  if (!x.is_contiguous()) {
    region.run();  // x may be one of its results
  }
  return region.view(x.contiguous());
}

cpu::GemmOperands operands_of(cpu::MatmulRegion& region, const Matmul& matmul, const cpu::GemmKernel& kernel) {
  cpu::GemmOperands operands{region.view(matmul.a), region.view(matmul.b)};
  if (matmul.b.panels) {
    if (const at::Tensor panels = matmul.b.panels->panels(matmul.b, matmul.transposed, kernel); panels.defined()) {
      operands.panels = region.view(panels).at<cpu::Word>(0, 0);
    }
  }
  if (matmul.transposed) {
    operands.b = operands.b.transposed();
  }
  TORCH_CHECK(operands.a.columns == operands.b.rows, "matmul: the inner dimensions are ", operands.a.columns, " and ",
              operands.b.rows);
  if (matmul.term.left.defined()) {
    operands.left = contiguous_view(region, matmul.term.left);
    operands.right = region.view(matmul.term.right);
    TORCH_CHECK(operands.left.type == operands.a.type && operands.left.rows == operands.a.rows &&
                    operands.left.columns == operands.right.rows && operands.right.columns == operands.b.columns,
                "matmul: a low-rank term of ", matmul.term.left.sizes(), " and ", matmul.term.right.sizes(), " does not fit");
  }
  return operands;
}

void add_gemm_tasks(cpu::MatmulRegion& region, const cpu::GemmKernel& kernel, std::span<const Matmul> matmuls,
                    const at::Tensor& result, bool accumulate) {
  std::vector<cpu::GemmOperands> products;
  for (const Matmul& matmul : matmuls) {
    TORCH_INTERNAL_ASSERT(result.size(0) == matmul.a.size(0) && result.size(1) == matmul.columns());
    products.push_back(operands_of(region, matmul, kernel));
  }
  cpu::add_tiled_gemm(region, kernel, products, region.view(result), accumulate);
}

// Returns false, and does nothing, if the matmul is one for ATen.
bool run_on_queue(const Matmul& matmul, const at::Tensor& result, bool accumulate) {
  const cpu::GemmKernel* kernel = choose_kernel(matmul, result.scalar_type());
  if (kernel == nullptr) {
    return false;
  }
  cpu::MatmulRegion region;
  add_gemm_tasks(region, *kernel, {&matmul, 1}, result, accumulate);
  region.run();
  return true;
}

// result [m, n] = a b + term on the CPU, rounded once. result has contiguous rows.
void write_product(const at::Tensor& result, const at::Tensor& a, const at::Tensor& b, const LowRankTerm* term) {
  if (run_on_queue({.a = a, .b = b, .term = term != nullptr ? *term : LowRankTerm()}, result, /*accumulate=*/false)) {
    return;
  }
  const at::ScalarType from = a.scalar_type();
  if (b.scalar_type() != from) {
    write_product(result, a, b.to(from), term);
  } else if (at::isReducedFloatingType(from)) {
    const LowRankTerm wide = term == nullptr ? LowRankTerm() : LowRankTerm{term->left.to(at::kFloat), term->right.to(at::kFloat)};
    write_product(result, a.to(at::kFloat), b.to(at::kFloat), term == nullptr ? nullptr : &wide);
  } else if (result.scalar_type() != from) {
    const at::Tensor sums = at::empty(result.sizes(), a.options());
    write_product(sums, a, b, term);
    result.copy_(sums);
  } else {
    at::Tensor out = result;
    at::mm_out(out, a, b);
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
    return;
  }
  if (run_on_queue({a, b}, sums, /*accumulate=*/true)) {
    return;
  }
  if (b.scalar_type() != a.scalar_type()) {
    add_product(sums, a, b.to(a.scalar_type()));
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

double Matmul::flops() const {
  const std::int64_t per_column = a.numel() + (term.left.defined() ? term.left.numel() : 0);
  return 2.0 * static_cast<double>(per_column) * static_cast<double>(columns());
}

bool can_enqueue(std::span<const Matmul> matmuls, at::ScalarType dtype) {
  const cpu::GemmKernel* kernel = choose_kernel(matmuls[0], dtype);
  return kernel != nullptr &&
         std::ranges::all_of(matmuls.subspan(1), [&](const Matmul& other) { return choose_kernel(other, dtype) == kernel; });
}

void enqueue(cpu::MatmulRegion& region, std::span<const Matmul> matmuls, const at::Tensor& result) {
  add_gemm_tasks(region, *choose_kernel(matmuls[0], result.scalar_type()), matmuls, result, /*accumulate=*/false);
}

at::ScalarType sum_dtype(at::ScalarType dtype) {
  return dtype == at::kDouble ? at::kDouble : at::kFloat;
}

at::ScalarType gradient_dtype(const at::Tensor& weight, at::ScalarType compute_dtype) {
  const bool has_own_dtype = weight.requires_grad() && weight.is_leaf();
  const at::ScalarType dtype = has_own_dtype ? weight.grad_dtype().value_or(weight.scalar_type()) : weight.scalar_type();
  return dtype == at::kBFloat16 ? dtype : sum_dtype(compute_dtype);
}

at::Tensor multiply(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype, const LowRankTerm* term) {
  const WorkScope scope = product_scope(a, b.size(1), term);
  return product(a, b, dtype, term);
}

void multiply_add(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b) {
  const WorkScope scope = product_scope(a, b.size(1));
  add_product(sums, a, b);
}

}  // namespace rhea::ops
