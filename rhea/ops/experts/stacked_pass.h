// The matmuls of one StackedProjection, an expert at a time, and what their backward pass keeps.
#pragma once

#include "rhea/ops/experts/routed_experts.h"
#include "rhea/ops/experts/routing.h"

#include <span>
#include <vector>

namespace rhea::ops {

class MatmulGroup;

// Different experts may run at the same time. With an adapter, u = x down^T and v = scale grad up.
class StackedPass {
 public:
  StackedPass(const StackedProjection& layer, std::int64_t experts, at::ScalarType dtype);

  // The inputs of the autograd node: the parts, the adapter's down and up, which may be undefined, and any biases.
  static std::vector<at::Tensor> parameters_of(const StackedProjection& layer);

  [[nodiscard]] std::int64_t out() const { return out_; }  // of a part
  [[nodiscard]] bool needs_input() const;
  [[nodiscard]] double forward_flops(std::int64_t rows) const;
  [[nodiscard]] double backward_flops(std::int64_t rows, bool wants_x) const;

  // Returns the parts of the output with the kernels of inference.
  [[nodiscard]] std::vector<at::Tensor> infer(std::int64_t expert, const at::Tensor& x) const;

  void begin_forward(std::int64_t rows);
  // `factors` [rows, 1] have multiplied x, and so multiply the bias; undefined: ones.
  void forward(const ExpertRows& rows, const at::Tensor& x, at::TensorList outputs, const at::Tensor& factors = {}) const;

  void begin_backward(std::span<const std::int64_t> idle_experts);
  // x may be undefined unless needs_input(), and grad_x if it is not wanted. `factors` are those of forward().
  void backward(const ExpertRows& rows, at::TensorList grads, const at::Tensor& x, const at::Tensor& grad_x,
                const at::Tensor& factors = {}) const;
  // Adds what the biases contribute to the gradient of the factors, [rows].
  void add_factor_gradient(const ExpertRows& rows, at::TensorList grads, const at::Tensor& of_factors) const;
  [[nodiscard]] std::vector<at::Tensor> gradients() const;  // of parameters_of()

 private:
  struct Part {
    Weight weight;
    std::optional<at::ScalarType> gradient_dtype = {};  // none: it is frozen
    at::Tensor gradient = {};
    at::Tensor bias = {};  // [experts, out]; undefined: none
    bool wants_bias = false;
    at::Tensor bias_gradient = {};
  };

  [[nodiscard]] at::Tensor matrix_of(const at::Tensor& stack, std::int64_t expert) const;
  [[nodiscard]] Weight weight_of(std::size_t part, std::int64_t expert) const;
  [[nodiscard]] at::Tensor columns_of(std::size_t part, const at::Tensor& all) const;
  [[nodiscard]] LowRank adapter_of(MatmulGroup& group, std::int64_t expert) const;
  [[nodiscard]] double adapter_size() const;
  at::Tensor backward_adapter(MatmulGroup& group, const ExpertRows& rows, const at::Tensor& up, at::TensorList grads,
                              const at::Tensor& x) const;

  std::vector<Part> parts_;
  std::int64_t out_;
  at::ScalarType dtype_;
  LowRank adapter_;  // undefined tensors: none
  bool wants_down_ = false;
  bool wants_up_ = false;
  at::Tensor u_;
  at::Tensor down_gradient_;
  at::Tensor up_gradient_;
};

}  // namespace rhea::ops
