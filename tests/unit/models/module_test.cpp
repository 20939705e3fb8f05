// A Module's layers give the values and gradients of plain autograd, whatever passes between them.
#include "rhea/models/module.h"
#include "rhea/core/error.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/allclose.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/randn.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

struct MixedLayers {
  Module module;
  std::vector<Module::Layer> layers;

  // They pass on an integer tensor, an input, one tensor twice and one that nothing reads.
  MixedLayers() {
    const Linear& first = module.add_linear("first", 8, 4, Initializer::normal(0.5), /*has_bias=*/true);
    add([&first](const Tensors& x) {
      const at::Tensor hidden = first(x[0]).tanh();
      return Tensors{hidden, x[1], x[0], hidden, hidden * 2};
    });
    const Linear& second = module.add_linear("second", 4, 8, Initializer::normal(0.5));
    const Linear& skip = module.add_linear("skip", 4, 4, Initializer::normal(0.5));
    add([&second, &skip](const Tensors& x) { return Tensors{second(x[0] * x[3]).index_select(0, x[1]), skip(x[2])}; });
    add([](const Tensors& x) { return Tensors{x[0] * x[1]}; });
    module.materialize(at::kCPU, 3);
  }

  void add(const Module::Layer& layer) {
    layers.push_back(layer);
    module.add_layer(layer);
  }

  Tensors gradients_after(const at::Tensor& loss, const at::Tensor& input) {
    loss.backward();
    Tensors gradients = {std::exchange(input.mutable_grad(), at::Tensor())};
    for (const Parameter& parameter : module.parameters()) {
      gradients.push_back(std::exchange(parameter.tensor.mutable_grad(), at::Tensor()));
    }
    return gradients;
  }
};

TEST(Module, HasTheGradientsOfPlainAutograd) {
  MixedLayers mixed;
  const Tensors inputs = {at::randn({5, 4}).set_requires_grad(true), at::arange(5, at::kLong).flip(0)};
  Tensors plain = inputs;
  for (const Module::Layer& layer : mixed.layers) {
    plain = layer(plain);
  }
  const Tensors expected = mixed.gradients_after(plain[0].square().sum(), inputs[0]);
  for (const int recompute_every : {0, 1, 2}) {
    mixed.module.set_recompute_every(recompute_every);
    const at::Tensor loss = (forward(mixed.module, inputs)[0] * forward(mixed.module, inputs)[0]).sum();
    const Tensors found = mixed.gradients_after(loss, inputs[0]);
    for (std::size_t i = 0; i < expected.size(); ++i) {
      EXPECT_TRUE(at::allclose(found[i], expected[i], 1e-5, 1e-5)) << i << " with recomputation " << recompute_every;
    }
  }
}

TEST(Module, ALayerOwnsTheParametersBeforeIt) {
  const MixedLayers mixed;
  std::vector<std::int64_t> units;
  for (const Parameter& parameter : mixed.module.parameters()) {
    units.push_back(mixed.module.unit_of(parameter));
  }
  EXPECT_EQ(units, (std::vector<std::int64_t>{1, 1, 2, 2}));
}

TEST(Module, IsNotALanguageModel) {
  MixedLayers mixed;
  const at::Tensor tokens = at::arange(4, at::kLong).unsqueeze(0);
  EXPECT_THROW(mixed.module.loss_sum({.tokens = tokens, .document_starts = {}}, tokens), UsageError);
}

}  // namespace
}  // namespace rhea
