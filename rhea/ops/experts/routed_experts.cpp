#include "rhea/ops/experts/routed_experts.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/experts/stacked_pass.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/mul.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <iterator>
#include <memory>

namespace rhea::ops {
namespace {

at::Tensor as_matrix(const at::Tensor& x) {
  return kernel_input(x).view({-1, x.size(-1)});
}

// The routing weight multiplies the hidden values, so that the down projection's output is needed only for the sum.
class RoutedPass {
 public:
  RoutedPass(const at::Tensor& x, const ExpertWeights& experts, const at::Tensor& chosen, const at::Tensor& weights)
      : gate_up_(experts.gate_up, experts.experts, x.scalar_type()),
        down_(experts.down, experts.experts, x.scalar_type()),
        activation_(experts.activation),
        routing_(as_matrix(chosen), experts.experts, 3 * gate_up_.out() * down_.out()),
        weight_of_row_(kernel_input(weights).view({-1, 1}).index_select(0, routing_.choice_of_row())),
        dtype_(x.scalar_type()),
        x_shape_(x.sizes()),
        weights_shape_(weights.sizes()),
        wants_x_(needs_gradient(x)),
        wants_weights_(needs_gradient(weights)) {}

  [[nodiscard]] bool needs_input() const { return gate_up_.needs_input(); }

  [[nodiscard]] at::Tensor infer(const at::Tensor& x) const {
    return run_forward(x, [this](const ExpertRows& rows, const at::Tensor& tokens, at::Tensor outputs) {
      const std::vector<at::Tensor> inner = gate_up_.infer(rows.expert, tokens);
      const at::Tensor unweighted = down_.infer(rows.expert, gated_forward(activation_, inner[0], inner[1])).front();
      at::mul_out(outputs, unweighted, rows.of(weight_of_row_));
    });
  }

  at::Tensor forward(const at::Tensor& x) {
    gate_ = at::empty({routing_.rows(), gate_up_.out()}, dtype_);
    up_ = at::empty({routing_.rows(), gate_up_.out()}, dtype_);
    gate_up_.begin_forward(routing_.rows());
    down_.begin_forward(routing_.rows());
    return run_forward(x, [this](const ExpertRows& rows, const at::Tensor& tokens, const at::Tensor& outputs) {
      gate_up_.forward(rows, tokens, {rows.of(gate_), rows.of(up_)});
      down_.forward(rows, hidden_of(rows).mul_(rows.of(weight_of_row_)), outputs, rows.of(weight_of_row_));
    });
  }

  // Returns the gradients of x, of the routing weights, and of both layers' parameters. x may be undefined unless needs_input().
  std::vector<at::Tensor> backward(const at::Tensor& grad_output, const at::Tensor& x) {
    const WorkScope scope(Work::kMatmul, [this] {
      return WorkAmount{.flops =
                            gate_up_.backward_flops(routing_.rows(), wants_x_) + down_.backward_flops(routing_.rows(), true)};
    });
    gate_up_.begin_backward(routing_.idle_experts());
    down_.begin_backward(routing_.idle_experts());
    const Gradients grads{.of_output = as_matrix(grad_output),
                          .of_rows = wants_x_ ? at::empty({routing_.rows(), down_.out()}, at::kFloat) : at::Tensor(),
                          .of_weights = at::empty({routing_.rows()}, at::kFloat)};
    const at::Tensor of_x = routing_.run([&](const ExpertRows& rows) { backward_expert(rows, x, grads); }, grads.of_rows);
    std::vector<at::Tensor> all(2);
    if (wants_x_) {
      all[0] = of_x.to(dtype_).view(x_shape_);
    }
    if (wants_weights_) {
      all[1] = at::zeros(weights_shape_, at::kFloat);
      all[1].view({-1}).index_copy_(0, routing_.choice_of_row(), grads.of_weights);
    }
    std::ranges::move(gate_up_.gradients(), std::back_inserter(all));
    std::ranges::move(down_.gradients(), std::back_inserter(all));
    return all;
  }

 private:
  struct Gradients {
    at::Tensor of_output;
    at::Tensor of_rows;     // of x, sorted
    at::Tensor of_weights;  // sorted
  };

  template <class Expert>
  [[nodiscard]] at::Tensor run_forward(const at::Tensor& x, const Expert& expert) const {
    const WorkScope scope(Work::kMatmul, [this] {
      return WorkAmount{.flops = gate_up_.forward_flops(routing_.rows()) + down_.forward_flops(routing_.rows())};
    });
    const at::Tensor outputs = at::empty({routing_.rows(), down_.out()}, at::kFloat);
    const auto task = [&](const ExpertRows& rows) { expert(rows, tokens_of(rows, x), rows.of(outputs)); };
    return routing_.run(task, outputs).to(dtype_).view(x_shape_);
  }

  [[nodiscard]] at::Tensor tokens_of(const ExpertRows& rows, const at::Tensor& all) const {
    return all.defined() ? all.index_select(0, rows.of(routing_.token_of_row())) : all;
  }

  [[nodiscard]] at::Tensor hidden_of(const ExpertRows& rows) const {
    return gated_forward(activation_, rows.of(gate_), rows.of(up_));
  }

  void backward_expert(const ExpertRows& rows, const at::Tensor& x, const Gradients& grads) const {
    const at::Tensor weights = rows.of(weight_of_row_);
    const at::Tensor hidden = hidden_of(rows);
    const at::Tensor weighted = down_.needs_input() ? (hidden * weights).to(dtype_) : at::Tensor();
    const at::Tensor of_weighted = at::empty(hidden.sizes(), at::kFloat);
    const at::Tensor of_output = tokens_of(rows, grads.of_output);
    down_.backward(rows, of_output, weighted, of_weighted, weights);
    if (wants_weights_) {
      rows.of(grads.of_weights).copy_((of_weighted * hidden).sum(1));
      down_.add_factor_gradient(rows, of_output, rows.of(grads.of_weights));
    }
    const at::Tensor of_hidden = of_weighted.mul_(weights).to(dtype_);
    gate_up_.backward(rows, gated_backward(activation_, of_hidden, rows.of(gate_), rows.of(up_)), tokens_of(rows, x),
                      wants_x_ ? rows.of(grads.of_rows) : at::Tensor());
  }

  StackedPass gate_up_;
  StackedPass down_;
  GatedActivation activation_;
  Routing routing_;
  at::Tensor weight_of_row_;  // [rows, 1]
  at::ScalarType dtype_;
  at::DimVector x_shape_;
  at::DimVector weights_shape_;
  bool wants_x_;
  bool wants_weights_;
  at::Tensor gate_;
  at::Tensor up_;
};

}  // namespace

bool has_routed_experts(const at::Tensor& x) {
  return cpu::has_kernels_for(x);
}

at::Tensor routed_experts(const Recomputable& x, const ExpertWeights& experts, const at::Tensor& chosen,
                          const at::Tensor& weights) {
  const auto pass = std::make_shared<RoutedPass>(x.tensor, experts, chosen, weights);
  const at::Tensor tokens = as_matrix(x.tensor);
  if (is_inference()) {
    return pass->infer(tokens);
  }
  std::vector<at::Tensor> inputs = {x.tensor, weights};
  std::ranges::move(StackedPass::parameters_of(experts.gate_up), std::back_inserter(inputs));
  std::ranges::move(StackedPass::parameters_of(experts.down), std::back_inserter(inputs));
  std::function<at::Tensor()> saved_x;
  if (pass->needs_input()) {
    saved_x = x.recompute ? x.recompute : [kept = tokens] { return kept; };
  }
  auto backward = [pass, saved_x](at::TensorList grad) {
    return pass->backward(grad[0], saved_x ? as_matrix(saved_x()) : at::Tensor());
  };
  return with_gradient("routed_experts", inputs, {pass->forward(tokens)}, std::move(backward))[0];
}

}  // namespace rhea::ops
