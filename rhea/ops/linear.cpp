#include "rhea/ops/linear.h"

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/thin_gemm.h"
#include "rhea/ops/device/fusions/dropout_mask.h"
#include "rhea/ops/dora/magnitude.h"
#include "rhea/ops/fp32_linear.h"
#include "rhea/ops/fused_linear.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/quantization/straight_through.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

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

at::Tensor as_rows(const at::Tensor& x) {
  const WithoutAutograd guard;
  return x.reshape({-1, x.size(-1)});
}

// Returns y [rows, out] in the dtype and with the leading dimensions of x, plus the bias.
at::Tensor finish_output(const at::Tensor& y, const at::Tensor& bias, const at::Tensor& x) {
  if (bias.defined()) {
    y.add_(bias);
  }
  at::DimVector shape(x.sizes());
  shape.back() = y.size(1);
  return (y.scalar_type() == x.scalar_type() ? y : y.to(x.scalar_type())).view(shape);
}

// The inference path: see cpu/thin_gemm.h.
std::vector<at::Tensor> thin_linears(const at::Tensor& x, const at::Tensor& rows, std::span<const Projection> projections) {
  const WorkScope scope(Work::kMatmul, [&] {
    std::int64_t weights = 0;
    for (const auto& [weight, bias, addition] : projections) {
      weights += (weight.rows() * weight.columns()) + (addition != nullptr ? addition->down.numel() + addition->up.numel() : 0);
    }
    return WorkAmount{.flops = 2.0 * static_cast<double>(rows.size(0)) * static_cast<double>(weights)};
  });
  const WithoutAutograd guard;
  std::vector<at::Tensor> outputs = cpu::thin_gemms(rows, projections);
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    outputs[i] = finish_output(outputs[i], projections[i].bias, x);
  }
  return outputs;
}

// A projection's inputs of the autograd node: weight, bias, down and up.
constexpr std::size_t kParametersPerProjection = 4;
using ProjectionTensors = std::array<at::Tensor, kParametersPerProjection>;

ProjectionTensors parameters_of(const Projection& projection) {
  if (projection.addition == nullptr) {
    return {projection.weight.tensor, projection.bias, {}, {}};
  }
  return {projection.weight.tensor, projection.bias, projection.addition->down, projection.addition->up};
}

// The matmuls of one projection, and what its backward pass keeps. With an adapter, u = x down^T and v = scale grad up.
// If `merged` is set, the matmuls use it in place of the weight and the adapter.
class ProjectionPass {
 public:
  ProjectionPass(const at::Tensor& x, const Projection& projection, const Weight* merged)
      : weight_(merged != nullptr ? *merged : projection.weight),
        dtype_(x.scalar_type()),
        weight_gradient_dtype_(gradient_dtype(projection.weight.tensor, dtype_)),
        bias_dtype_(projection.bias.defined() ? projection.bias.scalar_type() : dtype_),
        // A CPU adds the bias in fp32, so that the sum is rounded once.
        output_dtype_(projection.bias.defined() && !x.is_cuda() ? sum_dtype(dtype_) : dtype_),
        is_merged_(merged != nullptr),
        wants_weight_(needs_gradient(projection.weight.tensor)),
        wants_bias_(needs_gradient(projection.bias)) {
    weight_.tensor = weight_.tensor.detach();
    if (weight_.formats.forward == MatmulFormat::kInt8 && !weight_.formats.is_for_inference && is_inference()) {
      weight_.formats.forward = MatmulFormat::kInt16;
      weight_.panels = nullptr;
    }
    if (!is_merged_ && x.is_cuda() && wants_weight_) {
      weight_.tensor = weight_.tensor.to(dtype_);  // kept for backward, as autocast does
    }
    if (const LowRank* adapter = projection.addition) {
      if (!is_merged_ && adapter->dropout.probability > 0) {
        check_row_keys(x, adapter->dropout);
        dropout_ = adapter->dropout;
      }
      scale_ = adapter->scale / (1 - dropout_.probability);
      down_ = adapter->down.detach();
      up_ = adapter->up.detach();
      wants_down_ = needs_gradient(adapter->down);
      wants_up_ = needs_gradient(adapter->up);
    }
  }

  [[nodiscard]] bool needs_input() const { return wants_weight_ || wants_down_; }

  // Returns the output for rows x [n, in], without the bias.
  at::Tensor forward(MatmulGroup& group, const at::Tensor& x) {
    Matmul matmul{.a = x, .b = weight_, .transposed = true};
    if (down_.defined()) {
      if (down_.scalar_type() != dtype_) {
        down_ = x.is_cpu() ? group.scaled(down_, 1, dtype_) : down_.to(dtype_);
      }
      const at::Tensor up = group.scaled(up_, scale_, dtype_);
      if (!x.is_cpu()) {  // a GPU saves a launch in backward, and a CPU the memory
        scaled_up_ = up;
      }
      u_ = group.multiply({.a = masked(x), .b = down_, .transposed = true}, dtype_);
      if (!is_merged_) {
        matmul.term = {u_, up.t()};
      }
    }
    return group.multiply(matmul, output_dtype_);
  }

  struct Gradient {
    at::Tensor of_output = {};  // [n, out]
    at::Tensor v = {};
  };

  Gradient begin_backward(MatmulGroup& group, const at::Tensor& grad_output) const {
    const at::Tensor grad = grad_output.reshape({-1, weight_.rows()});
    if (!up_.defined()) {
      return {grad};
    }
    const at::Tensor up = scaled_up_.defined() ? scaled_up_ : group.scaled(up_, scale_, dtype_);
    return {grad, group.multiply({grad, up}, dtype_)};
  }

  // Returns this projection's part of the gradient of x, except for an adapter with dropout.
  [[nodiscard]] Matmul input_gradient(const Gradient& grad) const {
    Matmul matmul{.a = grad.of_output, .b = weight_};
    if (down_.defined() && !is_merged_ && dropout_.probability == 0) {
      matmul.term = {grad.v, down_};
    }
    return matmul;
  }

  void add_dropout_gradient(MatmulGroup& group, const Gradient& grad, const at::Tensor& grad_x) const {
    if (dropout_.probability > 0) {
      group.run();
      grad_x.add_(masked(multiply(grad.v, down_, dtype_)));
    }
  }

  ProjectionTensors parameter_gradients(MatmulGroup& group, const Gradient& grad, const at::Tensor& x) const {
    const at::ScalarType wide = sum_dtype(dtype_);
    ProjectionTensors grads;
    if (wants_weight_) {
      grads[0] = group.multiply({grad.of_output.t(), x}, weight_gradient_dtype_);
    }
    if (wants_bias_) {
      grads[1] = grad.of_output.sum(0, false, wide).to(bias_dtype_);
    }
    if (wants_down_) {
      grads[2] = group.multiply({grad.v.t(), masked(x)}, wide);
    }
    if (wants_up_ && u_.is_cuda()) {
      grads[3] = multiply(grad.of_output.t(), u_, wide).mul_(scale_);
    } else if (wants_up_) {  // transposes the small matrices instead of the large one
      grads[3] = group.scaled(group.multiply({u_.t(), grad.of_output}, wide).t(), scale_, wide);
    }
    return grads;
  }

 private:
  // Applies the mask of dropout to rows [n, in].
  [[nodiscard]] at::Tensor masked(const at::Tensor& rows) const {
    if (dropout_.probability == 0) {
      return rows;
    }
    return zero_dropped(rows.unflatten(0, {std::ssize(dropout_.row_keys), -1}), dropout_).flatten(0, 1);
  }

  Weight weight_;
  at::ScalarType dtype_, weight_gradient_dtype_, bias_dtype_, output_dtype_;
  bool is_merged_, wants_weight_, wants_bias_;
  bool wants_down_ = false, wants_up_ = false;
  at::Tensor up_;
  at::Tensor down_, scaled_up_, u_;  // after forward() in dtype_
  Dropout dropout_ = {};
  double scale_ = 1;  // includes dropout's factor
};

// Returns the gradient of x, then those of each projection's parameters.
struct ProjectionsBackward {
  std::vector<ProjectionPass> passes = {};
  at::DimVector x_shape;
  at::ScalarType dtype;
  bool wants_x;
  std::function<at::Tensor()> saved_x = {};

  std::vector<at::Tensor> operator()(at::TensorList grad_outputs) const {
    const WithoutAutograd guard;
    MatmulGroup group;
    std::vector<std::pair<std::size_t, ProjectionPass::Gradient>> used;
    std::vector<Matmul> to_x;
    for (std::size_t i = passes.size(); i-- > 0;) {  // the order in which autograd sums those of separate layers
      if (grad_outputs[i].defined()) {
        used.emplace_back(i, passes[i].begin_backward(group, grad_outputs[i]));
        to_x.push_back(passes[i].input_gradient(used.back().second));
      }
    }
    std::vector<at::Tensor> grads(1 + (passes.size() * kParametersPerProjection));
    if (wants_x) {
      const at::Tensor grad_x = group.sum(to_x, dtype);
      for (const auto& [i, grad] : used) {
        passes[i].add_dropout_gradient(group, grad, grad_x);
      }
      grads[0] = grad_x.view(x_shape);
    }
    const at::Tensor x = saved_x ? saved_x().reshape({-1, x_shape.back()}) : at::Tensor();
    for (const auto& [i, grad] : used) {
      std::ranges::move(passes[i].parameter_gradients(group, grad, x), &grads[1 + (i * kParametersPerProjection)]);
    }
    group.run();
    return grads;
  }
};

// Returns the outputs without history, and appends to `passes`.
std::vector<at::Tensor> forward_projections(const at::Tensor& x, const at::Tensor& rows, std::span<const Projection> projections,
                                            const Weight* merged, std::vector<ProjectionPass>& passes) {
  const WithoutAutograd guard;
  MatmulGroup group;
  std::vector<at::Tensor> outputs;
  passes.reserve(projections.size());
  for (const Projection& projection : projections) {
    outputs.push_back(passes.emplace_back(x, projection, merged).forward(group, rows));
  }
  group.run();
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    outputs[i] = finish_output(outputs[i], projections[i].bias, x);
  }
  return outputs;
}

std::vector<at::Tensor> tiled_linears(const Recomputable& x, const at::Tensor& rows, std::span<const Projection> projections,
                                      const Weight* merged) {
  ProjectionsBackward backward{
      .x_shape = at::DimVector(x.tensor.sizes()), .dtype = rows.scalar_type(), .wants_x = needs_gradient(x.tensor)};
  std::vector<at::Tensor> outputs = forward_projections(x.tensor, rows, projections, merged, backward.passes);
  std::vector<at::Tensor> inputs = {x.tensor};
  inputs.reserve(1 + (projections.size() * kParametersPerProjection));
  for (const Projection& projection : projections) {
    std::ranges::move(parameters_of(projection), std::back_inserter(inputs));
  }
  if (std::ranges::any_of(backward.passes, &ProjectionPass::needs_input)) {
    backward.saved_x = x.recompute ? x.recompute : [rows] { return rows; };
  }
  return with_gradient("linear", inputs, std::move(outputs), std::move(backward));
}

enum class LinearPath { kThin, kTiled, kTiledWithGradient };

LinearPath path_of(const at::Tensor& x, const at::Tensor& rows, const Projection& projection) {
  if (needs_gradient(x) || needs_gradient(parameters_of(projection))) {
    return LinearPath::kTiledWithGradient;
  }
  const bool trains_in_int8 = projection.weight.formats.forward == MatmulFormat::kInt8 && !is_inference();
  return !trains_in_int8 && cpu::is_thin(rows, projection.weight) ? LinearPath::kThin : LinearPath::kTiled;
}

std::vector<at::Tensor> separate_linears(const Recomputable& x, std::span<const Projection> projections) {
  std::vector<at::Tensor> outputs;
  for (const auto& [weight, bias, addition] : projections) {
    outputs.push_back(linear(x, weight, bias, addition));
  }
  return outputs;
}

std::vector<at::Tensor> plain_linears(const Recomputable& x, std::span<const Projection> projections, const Weight* merged) {
  for (const Projection& projection : projections) {
    check_shapes(x.tensor, projection.weight, projection.bias);
  }
  const at::Tensor rows = as_rows(x.tensor);
  const LinearPath path = path_of(x.tensor, rows, projections[0]);
  for (const Projection& other : projections.subspan(1)) {
    if (path_of(x.tensor, rows, other) != path) {
      return separate_linears(x, projections);
    }
  }
  return path == LinearPath::kThin ? thin_linears(x.tensor, rows, projections) : tiled_linears(x, rows, projections, merged);
}

at::Tensor plain_linear(const Recomputable& x, const Projection& projection, const Weight* merged) {
  return plain_linears(x, {&projection, 1}, merged).front();
}

bool has_dora_or_dropout(const Projection& projection) {
  const LowRank* adapter = projection.addition;
  return adapter != nullptr && (adapter->magnitude != nullptr || adapter->dropout.probability > 0);
}

}  // namespace

std::vector<at::Tensor> fused_linear(const Recomputable& x, std::span<const Projection> projections) {
  if (projections.empty() || !x.tensor.is_cpu() || std::ranges::any_of(projections, has_dora_or_dropout)) {
    return separate_linears(x, projections);
  }
  return plain_linears(x, projections, nullptr);
}

at::Tensor linear(const Recomputable& x, const Weight& weight, const at::Tensor& bias, const LowRank* addition) {
  if (addition != nullptr && addition->magnitude != nullptr) {
    return dora_linear(x, weight, bias, *addition);
  }
  if (addition != nullptr && addition->dropout.probability > 0 && !x.tensor.is_cuda()) {  // the addition sees another x
    return linear(x, weight, bias) +
           addition->scale * linear(linear(dropout(x, addition->dropout), addition->down), addition->up);
  }
  return plain_linear(x, {weight, bias, addition}, nullptr);
}

at::Tensor straight_through_linear(const Recomputable& x, const Weight& quantized, const Weight& weight, const at::Tensor& bias,
                                   const LowRank* addition) {
  const LowRank added = addition != nullptr ? *addition : LowRank();
  if (!needs_gradient({x.tensor, weight.tensor, bias, added.down, added.up})) {
    return linear(x, quantized, bias);
  }
  return plain_linear(x, {weight, bias, addition}, &quantized);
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
