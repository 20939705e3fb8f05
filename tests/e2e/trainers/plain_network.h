// The oracle's model: plain ATen on fp64 weights, in one process.
#pragma once

#include "tests/e2e/trainers/network.h"

#include <rhea/optim/named_tensor.h>

namespace trainers {

class PlainNetwork final : public Network {
 public:
  // Copies the model's weights, and a language model's rotation tables.
  PlainNetwork(const Habits& habits, const rhea::Model& initial);

  rhea::TensorMap& weights() { return weights_; }

  at::Tensor own(const std::string& name) override { return weights_.at(name); }
  at::Tensor linear(const std::string& name, const at::Tensor& x) override;
  at::Tensor borrowed(const std::string& name) override { return own(name); }
  rhea::Tensors run_module(const rhea::Tensors& inputs) override;
  at::Tensor hidden_states(const Examples& examples, const Pass& pass) override;
  at::Tensor token_losses(const Examples& examples, const Pass& pass) override;
  at::Tensor sum_over_ranks(const at::Tensor& values) override { return values; }
  at::Tensor share_by_gathering(const at::Tensor& terms) override { return terms.sum(); }
  at::Tensor share_by_reducing(const at::Tensor& terms) override { return terms.sum(); }

 private:
  at::Tensor norm(const std::string& name, const at::Tensor& x);
  at::Tensor attention(const std::string& name, const at::Tensor& x);
  at::Tensor feed_forward(const std::string& name, const at::Tensor& x);

  const Habits& habits_;
  rhea::TensorMap weights_;
  rhea::ModelShape shape_;
  at::Tensor cos_;
  at::Tensor sin_;
};

}  // namespace trainers
