// A model that is not a language model: a sequence of layers, each of which maps any number of tensors to any other.
//
//   auto module = std::make_unique<Module>();
//   const Linear& in = module->add_linear("in", 64, 8, Initializer::normal(0.1));
//   module->add_layer([&in](const Tensors& x) { return Tensors{in(x[0]).relu(), x[0]}; });
//   const Linear& out = module->add_linear("out", 8, 64, Initializer::zeros());
//   module->add_layer([&out](const Tensors& x) { return Tensors{out(x[0]) + x[1]}; });
//   ...
//   const at::Tensor y = forward(*module, {x})[0];
//
// A layer is a unit of FSDP and of activation checkpointing. So it may use only its own matrices, and must get all else that has
// a gradient through its inputs, which it does not change in place. Vectors are never sharded, and can be used anywhere.
//
// For any other parameter, such as a learned token, call add_parameter() and compute with its `tensor`.
//
// A Linear computes in the dtype of its input, so the first layer converts its inputs to compute_dtype().
#pragma once

#include "rhea/models/model.h"

namespace rhea {

using Tensors = std::vector<at::Tensor>;

class Module : public Model {
 public:
  using Layer = std::function<Tensors(const Tensors& inputs)>;

  Module();

  using Model::add_linear;
  // Appends a layer, which owns the parameters that were added since the layer before it.
  void add_layer(Layer layer);

  [[nodiscard]] const Parameter& output_weight() const override { return no_head_; }

 private:
  friend Tensors forward(Model& module, const Tensors& inputs);

  // These make a language model's pass, and throw UsageError.
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& context) override;
  at::Tensor run_layer(std::int64_t layer, const at::Tensor& x, const Context& context) override;
  [[nodiscard]] at::Tensor final_norm(const at::Tensor& x) const override;
  [[nodiscard]] const Parameter* lookup_table() const override { return nullptr; }

  [[nodiscard]] Tensors run_layers(const Tensors& inputs) const;

  std::deque<Layer> layers_;
  Parameter no_head_;
};

// Runs the layers in order. It takes the Model that an objective gets, and throws UsageError unless that is a Module.
Tensors forward(Model& module, const Tensors& inputs);

}  // namespace rhea
