#include "rhea/ops/experts/stacked_pass.h"

#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/fused_linear.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <numeric>

namespace rhea::ops {
namespace {

void multiply_into(MatmulGroup& group, const at::Tensor& result, const Matmul& matmul) {
  group.sum_into(result, {&matmul, 1});
}

// Quantized blocks are packed straight to int16. With an expert's few rows, that beats int8, and bf16 without a matrix unit.
Weight as_expert(Weight weight, at::ScalarType dtype) {
  const bool beats_bfloat16 = dtype == at::kBFloat16 && !is_inference() && cpu::int16_is_faster() && !cpu::has_amx();
  if (weight.blocks && (weight.formats.forward || beats_bfloat16)) {
    weight.formats = {MatmulFormat::kInt16, MatmulFormat::kInt16};
  }
  return weight;
}

}  // namespace

StackedPass::StackedPass(const StackedProjection& layer, std::int64_t experts, at::ScalarType dtype)
    : out_(layer.parts.front().tensor.numel() / layer.parts.front().tensor.size(-1) / experts), dtype_(dtype) {
  for (const Weight& weight : layer.parts) {
    Part& part = parts_.emplace_back(Part{.weight = as_expert(weight.detached(), dtype)});
    if (needs_gradient(weight.tensor)) {
      part.gradient_dtype = gradient_dtype(weight.tensor, dtype);
    }
  }
  for (std::size_t i = 0; i < layer.biases.size(); ++i) {
    parts_.at(i).bias = layer.biases[i].detach();
    parts_.at(i).wants_bias = needs_gradient(layer.biases[i]);
  }
  if (layer.adapter) {
    adapter_ = {.down = layer.adapter->down.detach(), .up = layer.adapter->up.detach(), .scale = layer.adapter->scale};
    wants_down_ = needs_gradient(layer.adapter->down);
    wants_up_ = needs_gradient(layer.adapter->up);
  }
}

std::vector<at::Tensor> StackedPass::parameters_of(const StackedProjection& layer) {
  std::vector<at::Tensor> tensors;
  tensors.reserve(layer.parts.size() + 2);
  for (const Weight& weight : layer.parts) {
    tensors.push_back(weight.tensor);
  }
  const LowRank adapter = layer.adapter.value_or(LowRank());
  tensors.insert(tensors.end(), {adapter.down, adapter.up});
  tensors.insert(tensors.end(), layer.biases.begin(), layer.biases.end());
  return tensors;
}

bool StackedPass::needs_input() const {
  return wants_down_ || std::ranges::any_of(parts_, [](const Part& part) { return part.gradient_dtype.has_value(); });
}

double StackedPass::adapter_size() const {
  if (!adapter_.down.defined()) {
    return 0;
  }
  return static_cast<double>(adapter_.down.size(1) * (adapter_.down.size(2) + adapter_.up.size(1)));
}

double StackedPass::forward_flops(std::int64_t rows) const {
  const auto weights = static_cast<double>(std::ssize(parts_) * out_ * parts_.front().weight.columns());
  return 2 * static_cast<double>(rows) * (weights + adapter_size());
}

double StackedPass::backward_flops(std::int64_t rows, bool wants_x) const {
  const auto trained = std::ranges::count_if(parts_, [](const Part& part) { return part.gradient_dtype.has_value(); });
  const auto weights = static_cast<double>(trained * out_ * parts_.front().weight.columns());
  const double of_parameters = 2 * static_cast<double>(rows) * (weights + (wants_up_ ? adapter_size() : 0));
  return of_parameters + (wants_x ? forward_flops(rows) : 0);
}

at::Tensor StackedPass::matrix_of(const at::Tensor& stack, std::int64_t expert) const {
  return stack.dim() == 3 ? stack.select(0, expert) : stack.narrow(0, expert * out_, out_);
}

Weight StackedPass::weight_of(std::size_t part, std::int64_t expert) const {
  return parts_[part].weight.with(matrix_of(parts_[part].weight.tensor, expert));
}

at::Tensor StackedPass::columns_of(std::size_t part, const at::Tensor& all) const {
  return all.narrow(1, static_cast<std::int64_t>(part) * out_, out_);
}

// Returns the adapter in the compute dtype, with `up` scaled and transposed.
LowRank StackedPass::adapter_of(MatmulGroup& group, std::int64_t expert) const {
  if (!adapter_.down.defined()) {
    return {};
  }
  const at::Tensor down = adapter_.down.select(0, expert);
  return {.down = down.scalar_type() == dtype_ ? down : group.scaled(down, 1, dtype_),
          .up = group.scaled(adapter_.up.select(0, expert).t(), adapter_.scale, dtype_)};
}

std::vector<at::Tensor> StackedPass::infer(std::int64_t expert, const at::Tensor& x) const {
  std::vector<LowRank> adapters(parts_.size());
  std::vector<Projection> projections(parts_.size());
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    projections[i].weight = weight_of(i, expert);
    if (parts_[i].bias.defined()) {
      projections[i].bias = parts_[i].bias.select(0, expert);
    }
    if (adapter_.down.defined()) {
      adapters[i] = {adapter_.down.select(0, expert), columns_of(i, adapter_.up.select(0, expert).t()).t(), adapter_.scale};
      projections[i].addition = &adapters[i];
    }
  }
  return fused_linear(x, projections);
}

void StackedPass::begin_forward(std::int64_t rows) {
  if (adapter_.down.defined()) {
    u_ = at::empty({rows, adapter_.down.size(1)}, dtype_);
  }
}

void StackedPass::forward(const ExpertRows& rows, const at::Tensor& x, at::TensorList outputs, const at::Tensor& factors) const {
  MatmulGroup group;
  const LowRank adapter = adapter_of(group, rows.expert);
  if (u_.defined()) {
    multiply_into(group, rows.of(u_), {.a = x, .b = adapter.down, .transposed = true});
  }
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    Matmul matmul{.a = x, .b = weight_of(i, rows.expert), .transposed = true};
    if (u_.defined()) {
      matmul.term = {rows.of(u_), columns_of(i, adapter.up)};
    }
    multiply_into(group, outputs[i], matmul);
  }
  group.run();
  for (std::size_t i = 0; i < parts_.size() && parts_[i].bias.defined(); ++i) {
    const at::Tensor bias = parts_[i].bias.select(0, rows.expert);
    outputs[i].add_(factors.defined() ? factors * bias : bias);
  }
}

void StackedPass::begin_backward(std::span<const std::int64_t> idle_experts) {
  for (Part& part : parts_) {
    if (part.wants_bias) {
      part.bias_gradient = at::zeros(part.bias.sizes(), at::kFloat);
    }
    if (!part.gradient_dtype) {
      continue;
    }
    part.gradient = at::empty(part.weight.tensor.sizes(), *part.gradient_dtype);
    for (const std::int64_t expert : idle_experts) {
      matrix_of(part.gradient, expert).zero_();
    }
  }
  if (wants_down_) {
    down_gradient_ = at::zeros(adapter_.down.sizes(), at::kFloat);
  }
  if (wants_up_) {
    up_gradient_ = at::zeros(adapter_.up.sizes(), at::kFloat);
  }
}

// Returns v.
at::Tensor StackedPass::backward_adapter(MatmulGroup& group, const ExpertRows& rows, const at::Tensor& up, at::TensorList grads,
                                         const at::Tensor& x) const {
  std::vector<at::Tensor> parts_of_v;
  const at::Tensor of_up = wants_up_ ? at::empty(up.sizes(), at::kFloat) : at::Tensor();
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    parts_of_v.push_back(group.multiply({.a = grads[i], .b = columns_of(i, up), .transposed = true}, at::kFloat));
    if (wants_up_) {  // transposes the small matrices instead of the large one
      multiply_into(group, columns_of(i, of_up), {rows.of(u_).t(), grads[i]});
    }
  }
  const at::Tensor scaled = wants_up_ ? group.scaled(of_up.t(), adapter_.scale, at::kFloat) : at::Tensor();
  group.run();
  if (wants_up_) {
    up_gradient_.select(0, rows.expert).copy_(scaled);
  }
  at::Tensor v = std::accumulate(parts_of_v.begin() + 1, parts_of_v.end(), parts_of_v.front()).to(dtype_);
  if (wants_down_) {
    multiply_into(group, down_gradient_.select(0, rows.expert), {v.t(), x});
  }
  return v;
}

void StackedPass::backward(const ExpertRows& rows, at::TensorList grads, const at::Tensor& x, const at::Tensor& grad_x,
                           const at::Tensor& factors) const {
  MatmulGroup group;
  std::vector<Matmul> to_x;
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    to_x.push_back({.a = grads[i], .b = weight_of(i, rows.expert)});
    if (parts_[i].gradient.defined()) {
      multiply_into(group, matrix_of(parts_[i].gradient, rows.expert), {grads[i].t(), x});
    }
    if (parts_[i].wants_bias) {  // as a matmul, the sum does not depend on the threads
      const at::Tensor shares = factors.defined() ? factors.to(dtype_) : at::ones({rows.count, 1}, dtype_);
      multiply_into(group, parts_[i].bias_gradient.narrow(0, rows.expert, 1), {shares.view({1, -1}), grads[i]});
    }
  }
  if (u_.defined()) {
    const LowRank adapter = adapter_of(group, rows.expert);
    to_x.front().term = {backward_adapter(group, rows, adapter.up, grads, x), adapter.down};
  }
  if (grad_x.defined()) {
    group.sum_into(grad_x, to_x);
  }
  group.run();
}

void StackedPass::add_factor_gradient(const ExpertRows& rows, at::TensorList grads, const at::Tensor& of_factors) const {
  for (std::size_t i = 0; i < parts_.size() && parts_[i].bias.defined(); ++i) {
    of_factors.add_((grads[i] * parts_[i].bias.select(0, rows.expert)).sum(1));
  }
}

std::vector<at::Tensor> StackedPass::gradients() const {
  std::vector<at::Tensor> tensors;
  tensors.reserve(parts_.size() + 2);
  for (const Part& part : parts_) {
    tensors.push_back(part.gradient);
  }
  tensors.insert(tensors.end(), {down_gradient_, up_gradient_});
  for (const Part& part : parts_) {
    if (part.bias.defined()) {
      tensors.push_back(part.bias_gradient);
    }
  }
  return tensors;
}

}  // namespace rhea::ops
