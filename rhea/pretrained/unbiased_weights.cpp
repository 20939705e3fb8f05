#include "rhea/pretrained/unbiased_weights.h"

#include "rhea/models/model.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/peft/merged_weights.h"

namespace rhea {

UnbiasedWeights::UnbiasedWeights(Model& model, bool was_trained) {
  if (!at::isReducedFloatingType(model.compute_dtype())) {
    return;
  }
  for (Parameter& parameter : model.parameters()) {
    const bool is_plain = !parameter.shard.defined() && !parameter.parametrization && !is_adapter_parameter(parameter);
    const bool is_fp32_matrix = parameter.shape.size() > 1 && parameter.tensor.scalar_type() == at::kFloat;
    // Routers with a bias compute in fp32.
    if (!is_plain || !is_fp32_matrix || !(was_trained || parameter.is_trained()) || parameter.name.ends_with(".router.weight")) {
      continue;
    }
    const at::Tensor values = ops::rounded_weights(parameter.tensor.detach(), model.compute_dtype());
    parameter.parametrization = [values](ops::Weight weight) {
      weight.tensor = values;
      return weight;
    };
    rounded_.push_back(&parameter);
  }
}

UnbiasedWeights::~UnbiasedWeights() {
  for (Parameter* parameter : rounded_) {
    parameter->parametrization = nullptr;
  }
}

}  // namespace rhea
