#include "rhea/models/base_weights.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"

#include <algorithm>

namespace rhea {

bool is_read_only(const Parameter& parameter) {
  return parameter.blocks || parameter.host.tensor.defined() || !parameter.kept().storage().resizable();
}

void require_frozen_base(const Model& model) {
  if (std::ranges::none_of(model.linears(), [](const Linear& linear) { return linear.addition != nullptr; })) {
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
