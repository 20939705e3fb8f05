#include "rhea/models/base_weights.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"

namespace rhea {

bool is_read_only(const Parameter& parameter) {
  return parameter.blocks || parameter.host.tensor.defined() || !parameter.kept().storage().resizable();
}

void require_frozen_base(const Model& model) {
  if (!has_adapted_layers(model)) {
    return;
  }
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained() && is_read_only(parameter)) {
      fail_usage("the recipe has unfrozen {}, a weight of the base model, which an adapter cannot change. Use adapter.kind=none",
                 parameter.name);
    }
  }
}

}  // namespace rhea
