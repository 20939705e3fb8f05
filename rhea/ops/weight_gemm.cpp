#include "rhea/ops/weight_gemm.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/panel_cache.h"

#include <ATen/EmptyTensor.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/mul.h>
#include <ATen/ops/scalar_tensor.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <utility>

namespace rhea::ops {
namespace {

// Without the task queue, a quantized matrix is dequantized for each use: whole, or in panels of rows if it is as large as a
// head.
at::Tensor multiply_dequantized(const at::Tensor& a, const Weight& weight, bool transposed, at::ScalarType dtype,
                                const LowRankTerm* term) {
  constexpr std::int64_t kMaxValues = std::int64_t{1} << 26;
  constexpr std::int64_t kPanelMultiple = 256;
  const std::int64_t step = std::max(kPanelMultiple, kMaxValues / weight.columns() / kPanelMultiple * kPanelMultiple);
  if (weight.rows() <= step) {
    const at::Tensor values = weight.unpacked(a.scalar_type());
    return multiply(a, transposed ? values.t() : values, dtype, term);
  }
  const std::int64_t columns = transposed ? weight.rows() : weight.columns();
  const at::Tensor sums = term != nullptr ? multiply(term->left, term->right, sum_dtype(dtype))
                                          : at::zeros({a.size(0), columns}, a.options().dtype(sum_dtype(dtype)));
  for (std::int64_t first = 0; first < weight.rows(); first += step) {
    const std::int64_t count = std::min(step, weight.rows() - first);
    const at::Tensor panel = Weight(weight.tensor.narrow(0, first, count), weight.blocks).unpacked(a.scalar_type());
    if (transposed) {
      sums.narrow(1, first, count).add_(multiply(a, panel.t(), sums.scalar_type()));
    } else {
      multiply_add(sums, a.narrow(1, first, count), panel);
    }
  }
  return sums.to(dtype);
}

at::Tensor multiply_without_queue(const Matmul& matmul, at::ScalarType dtype) {
  const auto& [a, weight, transposed, low_rank] = matmul;
  TORCH_CHECK(!weight.panels || !weight.panels->options().merged, "a merged weight takes activations in fp32 or bf16");
  const LowRankTerm* term = low_rank.left.defined() ? &low_rank : nullptr;
  if (!weight.blocks) {
    return multiply(a, transposed ? weight.tensor.t() : weight.tensor, dtype, term);
  }
  return multiply_dequantized(a, weight, transposed, dtype, term);
}

at::Tensor multiply_weight(const at::Tensor& a, const Weight& weight, bool transposed, at::ScalarType dtype,
                           const LowRankTerm* term) {
  MatmulGroup group;
  at::Tensor result = group.multiply({a, weight, transposed, term != nullptr ? *term : LowRankTerm()}, dtype);
  group.run();
  return result;
}

}  // namespace

void MatmulGroup::sum_into(const at::Tensor& result, std::span<const Matmul> matmuls) {
  if (!can_enqueue(matmuls, result.scalar_type())) {
    result.copy_(sum(matmuls, result.scalar_type()));
    return;
  }
  const WorkScope scope(Work::kMatmul, [&] {
    WorkAmount amount;
    for (const Matmul& matmul : matmuls) {
      amount.flops += matmul.flops();
    }
    return amount;
  });
  enqueue(region_, matmuls, result);
  has_tasks_ = true;
}

at::Tensor MatmulGroup::sum(std::span<const Matmul> matmuls, at::ScalarType dtype) {
  if (can_enqueue(matmuls, dtype)) {
    at::Tensor result = at::detail::empty_cpu({matmuls[0].a.size(0), matmuls[0].columns()}, dtype);  // skips the dispatcher
    sum_into(result, matmuls);
    return result;
  }
  if (matmuls.size() == 1) {
    run();
    return multiply_without_queue(matmuls[0], dtype);
  }
  const at::Tensor others = sum(matmuls.first(matmuls.size() - 1), dtype);
  const at::Tensor last = multiply(matmuls.back(), dtype);
  run();
  return others.add_(last);
}

at::Tensor MatmulGroup::scaled(const at::Tensor& x, double scale, at::ScalarType dtype) {
  if (cpu::has_kernels_for(x) && x.numel() > 0 && (dtype == at::kFloat || dtype == at::kBFloat16)) {
    at::Tensor result = at::detail::empty_cpu(x.sizes(), dtype);
    cpu::add_scaled_copy(region_, region_.view(x), static_cast<float>(scale), region_.view(result));
    has_tasks_ = true;
    return result;
  }
  run();
  at::Tensor result = at::empty(x.sizes(), x.options().dtype(dtype));
  return at::mul_out(result, x, at::scalar_tensor(scale, x.scalar_type()));
}

void MatmulGroup::run() {
  if (std::exchange(has_tasks_, false)) {
    const WorkScope scope(Work::kMatmul);
    region_.run();
  }
}

at::Tensor multiply_by_transposed(const at::Tensor& x, const Weight& weight, at::ScalarType dtype, const LowRankTerm* term) {
  return multiply_weight(x, weight, /*transposed=*/true, dtype, term);
}

at::Tensor multiply_by(const at::Tensor& y, const Weight& weight, at::ScalarType dtype, const LowRankTerm* term) {
  return multiply_weight(y, weight, /*transposed=*/false, dtype, term);
}

}  // namespace rhea::ops
