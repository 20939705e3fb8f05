// The mathematics of a generated trainer's model. Rhea and the oracle each run it on their own weights.
#pragma once

#include "tests/e2e/trainers/examples.h"

#include <rhea/models/module.h>

#include <string>
#include <vector>

namespace trainers {

inline constexpr const char* kAdded = "added.weight";

struct Pass {
  std::int64_t step = -1;  // -1: outside training
  bool is_second_tower = false;

  // Whether it uses what only some steps use.
  [[nodiscard]] bool uses_optional() const { return step < 0 || step % 3 == 1; }
};

class Network {
 public:
  virtual ~Network() = default;

  // For a layer's own parameters.
  virtual at::Tensor own(const std::string& name) = 0;
  virtual at::Tensor linear(const std::string& name, const at::Tensor& x) = 0;
  // Returns a parameter, with its gradient, outside the layer that owns it.
  virtual at::Tensor borrowed(const std::string& name) = 0;

  virtual rhea::Tensors run_module(const rhea::Tensors& inputs) = 0;
  virtual at::Tensor hidden_states(const Examples& examples, const Pass& pass) = 0;
  // Returns a vector whose sum is the cross entropy.
  virtual at::Tensor token_losses(const Examples& examples, const Pass& pass) = 0;

  // Collectives. The first has no gradient. The others return this rank's equal share of the sum of all ranks' terms.
  virtual at::Tensor sum_over_ranks(const at::Tensor& values) = 0;
  virtual at::Tensor share_by_gathering(const at::Tensor& terms) = 0;
  virtual at::Tensor share_by_reducing(const at::Tensor& terms) = 0;
};

struct LayerParameter {
  std::string name;
  std::int64_t rows = 0;
  std::int64_t columns = 0;
  bool is_linear = true;  // with a bias; else a bare matrix
};

struct Layer {
  std::vector<LayerParameter> parameters;
  rhea::Module::Layer run;
};

// Both arguments must outlive the layers.
std::vector<Layer> module_layers(const Habits& habits, Network& network);

// Returns [n, features]: a Module's output, or the mean of a language model's hidden states.
at::Tensor features(const Habits& habits, Network& network, const Examples& examples, const Pass& pass);

// Returns the rows that use an optional part, as [n, 1]; undefined if the part is left out. `users`: "steps", "examples", or else
// all.
at::Tensor rows_of_users(const std::string& users, const Examples& examples, const Pass& pass);

// Returns each row's cross entropy.
at::Tensor losses_of_logits(const at::Tensor& logits, const at::Tensor& labels);

std::vector<std::int64_t> added_shape(const Habits& habits);
// Returns what the added parameter adds to x [..., features].
at::Tensor added_branch(Network& network, const at::Tensor& x);
// Returns x after a language model's hook at the end of this part.
at::Tensor after_hook(const Habits& habits, Network& network, std::int64_t part, const at::Tensor& x, const Pass& pass);

}  // namespace trainers
