// Hooks and activation checkpointing take one tensor in and out. Between two layers, the tensors therefore travel as a bundle:
// only a scalar passes through the graph, and their values and gradients go beside it, without a copy.
#include "rhea/models/module.h"

#include "rhea/core/error.h"
#include "rhea/models/recompute.h"
#include "rhea/ops/gradient.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/zeros.h>

#include <limits>

namespace rhea {
namespace {

struct Bundle {
  Tensors values;                    // detached
  std::vector<std::size_t> tracked;  // those that have a gradient
  // Of the tracked ones. Backward puts them here before it reaches the scalar.
  std::shared_ptr<Tensors> gradients = std::make_shared<Tensors>();
};

// Returns the scalar that stands for the tensors.
at::Tensor pack_bundle(const Tensors& tensors, at::Device device, Bundle& bundle) {
  bundle.values.clear();
  bundle.tracked.clear();
  Tensors tracked;
  for (const at::Tensor& tensor : tensors) {
    if (tensor.defined() && tensor.requires_grad()) {
      bundle.tracked.push_back(bundle.values.size());
      tracked.push_back(tensor);
    }
    bundle.values.push_back(tensor.defined() ? tensor.detach() : tensor);
  }
  const auto backward = [gradients = bundle.gradients](at::TensorList /*of_scalar*/) { return std::exchange(*gradients, {}); };
  return ops::with_gradient("pack_bundle", tracked, {at::zeros({}, device)}, backward)[0];
}

Tensors unpack_bundle(const at::Tensor& scalar, const Bundle& bundle) {
  Tensors tensors = bundle.values;
  if (bundle.tracked.empty()) {
    return tensors;
  }
  Tensors tracked;
  for (const std::size_t index : bundle.tracked) {
    tracked.push_back(tensors[index].detach());
  }
  const auto backward = [gradients = bundle.gradients, zero = scalar.detach()](at::TensorList of_tracked) {
    *gradients = of_tracked.vec();
    return Tensors{zero};
  };
  tracked = ops::with_gradient("unpack_bundle", {scalar}, std::move(tracked), backward);
  for (std::size_t i = 0; i < tracked.size(); ++i) {
    tensors[bundle.tracked[i]] = tracked[i];
  }
  return tensors;
}

[[noreturn]] void reject_tokens() {
  fail_usage("a Module is not a language model: give compute_gradients() a loss that calls forward(model, inputs)");
}

}  // namespace

Module::Module() : Model({.heads = 1, .max_seq_len = std::numeric_limits<std::int64_t>::max()}) {
  no_head_.tensor = at::empty({0});
  begin_unit(1);
}

void Module::add_layer(Layer layer) {
  layers_.push_back(std::move(layer));
  begin_unit(++shape_.layers + 1);
}

Tensors Module::run_layers(const Tensors& inputs) const {
  auto bundle = std::make_shared<Bundle>();
  at::Tensor scalar = pack_bundle(inputs, device(), *bundle);
  for (std::int64_t i = 0; i < shape_.layers; ++i) {
    const auto outputs = std::make_shared<Bundle>();
    const Body layer = [this, i, bundle, outputs](const at::Tensor& x) {
      return pack_bundle(layers_[i](unpack_bundle(x, *bundle)), x.device(), *outputs);
    };
    const Body recomputed = [this, &layer](const at::Tensor& x) { return checkpoint_layer(*this, layer, x); };
    const bool recomputes = recompute_every_ > 0 && i % recompute_every_ == 0;
    scalar = run_part(i + 1, recomputes ? recomputed : layer, scalar, Context());
    bundle = outputs;
  }
  return unpack_bundle(scalar, *bundle);
}

ops::TiedEmbedding Module::embed(const at::Tensor& /*tokens*/, const Context& /*context*/) {
  reject_tokens();
}

at::Tensor Module::run_layer(std::int64_t /*layer*/, const at::Tensor& /*x*/, const Context& /*context*/) {
  reject_tokens();
}

at::Tensor Module::final_norm(const at::Tensor& /*x*/) const {
  reject_tokens();
}

Tensors forward(Model& module, const Tensors& inputs) {
  const auto* own = dynamic_cast<const Module*>(&module);
  if (own == nullptr) {
    fail_usage("forward(model, inputs) needs a Module. A language model has Model::forward()");
  }
  return own->run_layers(inputs);
}

}  // namespace rhea
