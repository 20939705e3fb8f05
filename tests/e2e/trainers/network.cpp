#include "tests/e2e/trainers/network.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/ones.h>

#include <cmath>

namespace trainers {
namespace {

using rhea::Tensors;

constexpr std::int64_t kHidden = 8;
constexpr std::int64_t kLanguageFeatures = 32;
constexpr std::int64_t kLargeElements = 131'200;

// What a Module's layers pass on. Any may be undefined.
enum Slot : std::size_t { kState, kFirstInput, kSecondInput, kOptionalRows, kPassedMatrix, kSlots };

// The division keeps the curvature independent of the width. Without the flip, the terms of a tied matrix would all add up.
at::Tensor project_down(const at::Tensor& x, const at::Tensor& matrix) {
  return x.tanh().matmul(matrix.flip(0)) / std::sqrt(static_cast<double>(matrix.size(0)));
}

Layer tower_layer(Network& network, const std::string& name, Slot input) {
  const auto run = [&network, name, input](Tensors x) {
    if (x[input].defined()) {
      x[kState] = network.linear(name, x[input]).tanh();
    }
    return x;
  };
  return {{{name, kHidden, kFeatures}}, run};
}

std::vector<LayerParameter> block_parameters(const Habits& habits, const std::string& name, bool is_tied) {
  const std::int64_t width = habits.is_wide ? kLargeElements / kHidden : 5;
  std::vector<LayerParameter> parameters = {{name + ".up", width, kHidden}};
  if (!is_tied) {
    parameters.push_back({name + ".down", width, kHidden, /*is_linear=*/false});
  }
  return parameters;
}

at::Tensor trunk_down(const Habits& habits, Network& network) {
  if (habits.tie == "of_later") {
    return network.borrowed("tail.up.weight");
  }
  return network.own(habits.tie == "within" ? "trunk.up.weight" : "trunk.down");
}

Layer trunk_layer(const Habits& habits, Network& network) {
  const auto run = [&habits, &network](Tensors x) {
    x[kState] = x[kState] + project_down(network.linear("trunk.up", x[kState]), trunk_down(habits, network));
    if (habits.tie == "passed") {
      x[kPassedMatrix] = network.own("trunk.up.weight").clone();
    }
    return x;
  };
  return {block_parameters(habits, "trunk", habits.tie == "within" || habits.tie == "of_later"), run};
}

Layer optional_layer(const Habits& habits, Network& network) {
  const auto run = [&network](Tensors x) {
    if (x[kOptionalRows].defined()) {
      const at::Tensor branch = project_down(network.linear("optional.up", x[kState]), network.own("optional.down"));
      x[kState] = x[kState] + (x[kOptionalRows] * branch);
    }
    return x;
  };
  return {block_parameters(habits, "optional", /*is_tied=*/false), run};
}

at::Tensor tail_down(const Habits& habits, Network& network, const Tensors& x) {
  if (habits.tie == "of_earlier") {
    return network.borrowed("trunk.up.weight");
  }
  return habits.tie == "passed" ? x[kPassedMatrix] : network.own("tail.down");
}

Layer tail_layer(const Habits& habits, Network& network) {
  const auto run = [&habits, &network](const Tensors& x) {
    return Tensors{x[kState] + project_down(network.linear("tail.up", x[kState]), tail_down(habits, network, x))};
  };
  return {block_parameters(habits, "tail", habits.tie == "of_earlier" || habits.tie == "passed"), run};
}

Layer output_layer(Network& network) {
  return {{{"output", kFeatures, kHidden}}, [&network](const Tensors& x) { return Tensors{network.linear("output", x[0])}; }};
}

}  // namespace

std::vector<Layer> module_layers(const Habits& habits, Network& network) {
  std::vector<Layer> layers = {tower_layer(network, "input", kFirstInput)};
  if (habits.towers == "separate") {
    layers.push_back(tower_layer(network, "second_input", kSecondInput));
  }
  layers.push_back(trunk_layer(habits, network));
  layers.push_back(optional_layer(habits, network));
  layers.push_back(tail_layer(habits, network));
  layers.push_back(output_layer(network));
  return layers;
}

at::Tensor features(const Habits& habits, Network& network, const Examples& examples, const Pass& pass) {
  if (habits.is_language) {
    const at::Tensor targets = network.hidden_states(examples, pass) * examples.labels.ge(0).unsqueeze(2);
    return targets.sum(1) / examples.items.clamp_min(1).unsqueeze(1);
  }
  Tensors inputs(kSlots);
  inputs[pass.is_second_tower ? kSecondInput : kFirstInput] = examples.x;
  if (habits.unused != "always") {
    inputs[kOptionalRows] = rows_of_users(habits.unused, examples, pass);
  }
  return network.run_module(inputs)[0];
}

at::Tensor rows_of_users(const std::string& users, const Examples& examples, const Pass& pass) {
  if (users == "examples") {
    const at::Tensor rows = examples.ids.remainder(11).eq(0).logical_and(examples.items.gt(0)).unsqueeze(1);
    return rows.any().item<bool>() ? rows : at::Tensor();
  }
  return users != "steps" || pass.uses_optional() ? at::ones({examples.ids.size(0), 1}) : at::Tensor();
}

at::Tensor losses_of_logits(const at::Tensor& logits, const at::Tensor& labels) {
  const at::Tensor logprobs = logits.log_softmax(2).gather(2, labels.clamp_min(0).unsqueeze(2)).squeeze(2);
  return -(logprobs * labels.ge(0)).sum(1);
}

std::vector<std::int64_t> added_shape(const Habits& habits) {
  const std::int64_t columns = habits.is_language ? kLanguageFeatures : kFeatures;
  const std::int64_t rows = habits.is_added_large ? kLargeElements / columns : 2;  // of three ranks, one gets no row
  if (habits.added == "vector") {
    return {rows * columns};
  }
  return {rows, columns};
}

at::Tensor added_branch(Network& network, const at::Tensor& x) {
  const at::Tensor matrix = network.borrowed(kAdded).view({-1, x.size(-1)});
  return project_down(x.matmul(matrix.t()), matrix);
}

at::Tensor after_hook(const Habits& habits, Network& network, std::int64_t part, const at::Tensor& x, const Pass& pass) {
  if (habits.added_in != "hook" + std::to_string(part) || (habits.added_for == "steps" && !pass.uses_optional())) {
    return x;
  }
  return x + added_branch(network, x);
}

}  // namespace trainers
