#include "rhea/ops/linear.h"

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/pack_panel.h"
#include "rhea/ops/cpu/thin_gemm.h"
#include "rhea/ops/device/fusions/dropout_mask.h"
#include "rhea/ops/dora/magnitude.h"
#include "rhea/ops/fp32_linear.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/quantization/straight_through.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/mul.h>
#include <ATen/ops/scalar_tensor.h>
#include <fmt/ranges.h>

namespace rhea::ops {
namespace {

void check_shapes(const at::Tensor& x, const Weight& weight, const at::Tensor& bias) {
  const bool fits = x.dim() >= 1 && weight.tensor.dim() == 2 && x.size(-1) == weight.columns() &&
                    (!bias.defined() || (bias.dim() == 1 && bias.size(0) == weight.rows()));
  if (!fits) {
    fail("linear: expected x [..., in], weight [out, in] and bias [out]; got x {}, weight {}, bias {}", x.sizes(),
         weight.tensor.sizes(), bias.defined() ? fmt::to_string(bias.sizes()) : "none");
  }
}

at::Tensor detached(const at::Tensor& x) {
  return x.defined() ? x.detach() : x;
}

// The inference path: see cpu/thin_gemm.h.
at::Tensor thin_product(const at::Tensor& rows, const Weight& weight, const at::Tensor& bias, const LowRank* addition) {
  const WorkScope scope(Work::kMatmul, [&] {
    const std::int64_t adapter = addition != nullptr ? addition->down.numel() + addition->up.numel() : 0;
    return WorkAmount{.flops = 2.0 * static_cast<double>(rows.size(0)) *
                               static_cast<double>(weight.rows() * weight.columns() + adapter)};
  });
  at::Tensor y = cpu::thin_gemm(rows, weight);
  if (addition != nullptr) {
    cpu::add_thin_low_rank(y, cpu::thin_gemm(rows, addition->down), addition->up, addition->scale);
  }
  return bias.defined() ? y.add_(bias) : y;
}

// Returns scale up^T in `dtype`. cuBLAS takes a transposed view, so a GPU needs one kernel.
at::Tensor scaled_transpose(const at::Tensor& up, double scale, at::ScalarType dtype) {
  if (!up.is_cuda()) {
    return (cpu::contiguous_rows(up.t()) * scale).to(dtype);
  }
  at::Tensor scaled = at::empty(up.sizes(), up.options().dtype(dtype));
  return at::mul_out(scaled, up, at::scalar_tensor(scale, up.scalar_type())).t();
}

// Returns scale grad^T u.
at::Tensor gradient_of_up(const at::Tensor& grad, const at::Tensor& u, double scale) {
  const at::ScalarType wide = sum_dtype(u.scalar_type());
  if (grad.is_cuda()) {
    return multiply(grad.t(), u, wide).mul_(scale);
  }
  return cpu::contiguous_rows(multiply(u.t(), grad, wide).mul_(scale).t());
}

// What forward and backward read, without history.
struct Layer {
  Weight weight;
  at::Tensor bias;  // or undefined
  // Of the addition in the dtype of x, or undefined: [rank, in], and [rank, out] times the scale. MKL is slow where the short
  // side of a factor lies together in memory.
  at::Tensor down, up;
  at::ScalarType dtype;
  bool is_merged = false;  // `weight` includes the addition already
  Dropout dropout = {};    // of the addition's input; its factor is part of `up`

  // Applies the mask of dropout to rows [n, in].
  at::Tensor masked(const at::Tensor& rows) const {
    if (dropout.probability == 0) {
      return rows;
    }
    return zero_dropped(rows.unflatten(0, {std::ssize(dropout.row_keys), -1}), dropout).flatten(0, 1);
  }

  // Of rows x [n, in] and u = x down^T.
  at::Tensor forward(const at::Tensor& x, const at::Tensor& u) const {
    const LowRankTerm term{u, up};
    const LowRankTerm* added = up.defined() && !is_merged ? &term : nullptr;
    if (!bias.defined()) {
      return multiply_by_transposed(x, weight, dtype, added);
    }
    // On a CPU in fp32, so that the sum is rounded once.
    return multiply_by_transposed(x, weight, x.is_cuda() ? dtype : sum_dtype(dtype), added).add_(bias).to(dtype);
  }

  // The gradient of x from that of y and v = grad up.
  at::Tensor backward(const at::Tensor& grad, const at::Tensor& v) const {
    if (dropout.probability > 0) {
      return multiply_by(grad, weight, dtype).add_(masked(multiply(v, down, dtype)));
    }
    const LowRankTerm term{v, down};
    return multiply_by(grad, weight, dtype, down.defined() && !is_merged ? &term : nullptr);
  }
};

// x: a gradient of x is wanted; and so on.
struct Wanted {
  bool x, weight, bias, down, up;
};

// With `merged`, the matmuls use that in place of the weight and the addition.
at::Tensor plain_linear(const Recomputable& x, const Weight& weight, const at::Tensor& bias, const LowRank* addition,
                        const Weight* merged) {
  check_shapes(x.tensor, weight, bias);
  const at::ScalarType dtype = x.tensor.scalar_type(), wide = sum_dtype(dtype);
  const std::int64_t in = weight.columns(), out = weight.rows();
  const LowRank added = addition != nullptr ? *addition : LowRank();
  const at::Tensor &down = added.down, &up = added.up;
  const at::Tensor rows = x.tensor.detach().reshape({-1, in});
  std::vector<std::int64_t> x_shape = x.tensor.sizes().vec(), y_shape = x_shape;
  y_shape.back() = out;
  if (!needs_gradient({x.tensor, weight.tensor, bias, down, up}) && cpu::is_thin(rows, weight)) {
    return thin_product(rows, weight, bias, addition).to(dtype).view(y_shape);
  }

  Layer layer{.weight = weight.detached(), .bias = detached(bias), .down = {}, .up = {}, .dtype = dtype};
  if (merged != nullptr) {
    layer.weight = *merged;
    layer.is_merged = true;
  } else if (rows.is_cuda() && needs_gradient({weight.tensor})) {
    layer.weight.tensor = layer.weight.tensor.to(dtype);  // kept for backward, as autocast does
  }
  if (merged == nullptr && added.dropout.probability > 0) {
    check_row_keys(x.tensor, added.dropout);
    layer.dropout = added.dropout;
  }
  const double scale = added.scale / (1 - layer.dropout.probability);
  at::Tensor u;
  if (addition != nullptr) {
    layer.down = down.detach().to(dtype);
    layer.up = scaled_transpose(up.detach(), scale, dtype);
    u = multiply(layer.masked(rows), layer.down.t(), dtype);
  }
  const at::Tensor y = layer.forward(rows, u).view(y_shape);

  const Wanted wanted{needs_gradient({x.tensor}), needs_gradient({weight.tensor}), needs_gradient({bias}), needs_gradient({down}),
                      needs_gradient({up})};
  std::function<at::Tensor()> saved_x;
  if (wanted.weight || wanted.down) {
    saved_x = x.recompute ? x.recompute : [rows] { return rows; };
  }
  const auto bias_dtype = bias.defined() ? bias.scalar_type() : dtype;
  const at::ScalarType of_weight = gradient_dtype(weight.tensor, dtype);
  auto backward = [=](at::TensorList grad_outputs) {
    std::vector<at::Tensor> grads(5);
    const at::Tensor grad = grad_outputs[0].reshape({-1, out});
    const at::Tensor v = layer.up.defined() ? multiply(grad, layer.up.t(), dtype) : at::Tensor();
    if (wanted.x) {
      grads[0] = layer.backward(grad, v).view(x_shape);
    }
    const at::Tensor x_rows = saved_x ? saved_x().reshape({-1, in}) : at::Tensor();
    if (wanted.weight) {
      grads[1] = multiply(grad.t(), x_rows, of_weight);
    }
    if (wanted.bias) {
      grads[2] = grad.sum(0, false, wide).to(bias_dtype);
    }
    if (wanted.down) {
      grads[3] = multiply(v.t(), layer.masked(x_rows), wide);
    }
    if (wanted.up) {
      grads[4] = gradient_of_up(grad, u, scale);
    }
    return grads;
  };
  return with_gradient("linear", {x.tensor, weight.tensor, bias, down, up}, {y}, std::move(backward))[0];
}

}  // namespace

at::Tensor linear(const Recomputable& x, const Weight& weight, const at::Tensor& bias, const LowRank* addition) {
  if (addition != nullptr && addition->magnitude != nullptr) {
    return dora_linear(x, weight, bias, *addition);
  }
  if (addition != nullptr && addition->dropout.probability > 0 && !x.tensor.is_cuda()) {  // the addition sees another x
    return linear(x, weight, bias) +
           addition->scale * linear(linear(dropout(x, addition->dropout), addition->down), addition->up);
  }
  return plain_linear(x, weight, bias, addition, /*merged=*/nullptr);
}

at::Tensor straight_through_linear(const Recomputable& x, const Weight& quantized, const Weight& weight, const at::Tensor& bias,
                                   const LowRank* addition) {
  const LowRank added = addition != nullptr ? *addition : LowRank();
  if (!needs_gradient({x.tensor, weight.tensor, bias, added.down, added.up})) {
    return linear(x, quantized, bias);
  }
  return plain_linear(x, weight, bias, addition, &quantized);
}

at::Tensor fp32_linear(const at::Tensor& x, const Weight& weight) {
  const bool has_kernel = x.is_cuda() || cpu::has_bfloat16_kernel(x, weight);
  if (needs_gradient({x, weight.tensor}) || !has_kernel || x.size(-1) != weight.columns()) {
    return linear(x.to(at::kFloat), weight);
  }
  std::vector<std::int64_t> shape = x.sizes().vec();
  shape.back() = weight.rows();
  return multiply_by_transposed(x.reshape({-1, weight.columns()}).contiguous(), weight, at::kFloat).view(shape);
}

}  // namespace rhea::ops
