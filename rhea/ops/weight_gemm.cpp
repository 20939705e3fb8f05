#include "rhea/ops/weight_gemm.h"

#include "rhea/ops/cpu/int16_gemm.h"

#include <ATen/ops/empty.h>

#include <algorithm>

namespace rhea::ops {
namespace {

// fp32 masters are rounded as a whole, as ever; what is frozen may be anything.
bool is_read_whole(const at::Tensor& a, const Weight& weight) {
  const at::ScalarType stored = weight.tensor.scalar_type();
  return !weight.blocks && (stored == at::kFloat || stored == a.scalar_type() || !a.is_cpu() || !weight.has_kernels());
}

// Numbers of a panel: enough columns for a fast product, few enough to stay in the last cache.
constexpr std::int64_t kPanelNumbers = std::int64_t{1} << 21, kPanelMultiple = 256;

std::int64_t panel_width(std::int64_t height) {
  return std::max(kPanelMultiple, kPanelNumbers / std::max<std::int64_t>(1, height) / kPanelMultiple * kPanelMultiple);
}

// a times a matrix of `height` rows whose columns are the weight's rows, or else its columns.
at::Tensor multiply_panels(const at::Tensor& a, const Weight& weight, bool transposed, at::ScalarType dtype,
                           const LowRankTerm* term) {
  const std::int64_t height = a.size(1), columns = transposed ? weight.rows() : weight.columns();
  const std::int64_t step = std::min(panel_width(height), columns);
  const at::Tensor buffer = at::empty({height * step}, a.options());
  const at::Tensor result = at::empty({a.size(0), columns}, a.options().dtype(dtype));
  for (std::int64_t first = 0; first < columns; first += step) {
    const std::int64_t width = std::min(step, columns - first);
    const at::Tensor numbers = buffer.narrow(0, 0, height * width);
    const at::Tensor panel = transposed ? numbers.view({width, height}) : numbers.view({height, width});
    weight.unpack(transposed ? first : 0, transposed ? 0 : first, panel);
    const LowRankTerm part = term == nullptr ? LowRankTerm() : LowRankTerm{term->left, term->right.narrow(1, first, width)};
    multiply_into(result.narrow(1, first, width), a, transposed ? panel.t() : panel, term == nullptr ? nullptr : &part);
  }
  return result;
}

at::Tensor multiply_weight(const at::Tensor& a, const Weight& weight, bool transposed, at::ScalarType dtype,
                           const LowRankTerm* term) {
  if (weight.int16_matmuls && a.scalar_type() == at::kFloat && weight.has_kernels() && cpu::has_int16_gemm()) {
    return cpu::int16_gemm(a, weight, transposed, term).to(dtype);
  }
  if (is_read_whole(a, weight)) {
    return multiply(a, transposed ? weight.tensor.t() : weight.tensor, dtype, term);
  }
  // Panels are unpacked into fp32 and bf16.
  if (a.scalar_type() != at::kHalf) {
    return multiply_panels(a, weight, transposed, dtype, term);
  }
  const LowRankTerm wide = term == nullptr ? LowRankTerm() : LowRankTerm{term->left.to(at::kFloat), term->right.to(at::kFloat)};
  return multiply_panels(a.to(at::kFloat), weight, transposed, dtype, term == nullptr ? nullptr : &wide);
}

}  // namespace

at::Tensor multiply_by_transposed(const at::Tensor& x, const Weight& weight, at::ScalarType dtype, const LowRankTerm* term) {
  return multiply_weight(x, weight, /*transposed=*/true, dtype, term);
}

at::Tensor multiply_by(const at::Tensor& y, const Weight& weight, at::ScalarType dtype, const LowRankTerm* term) {
  return multiply_weight(y, weight, /*transposed=*/false, dtype, term);
}

}  // namespace rhea::ops
