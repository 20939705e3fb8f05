#include "rhea/models/recompute.h"

#include "rhea/ops/gradient.h"

#include <c10/util/ScopeExit.h>

#include <utility>
#include <vector>

namespace rhea {
namespace {

std::vector<bool> requires_grad_flags(const Model& model) {
  std::vector<bool> flags;
  for (const Parameter& parameter : model.parameters()) {
    flags.push_back(parameter.tensor.requires_grad());
  }
  return flags;
}

void set_requires_grad_flags(const Model& model, const std::vector<bool>& flags) {
  for (std::size_t i = 0; i < flags.size(); ++i) {
    if (const at::Tensor& tensor = model.parameters()[i].tensor; tensor.requires_grad() != flags[i]) {
      tensor.set_requires_grad(flags[i]);
    }
  }
}

}  // namespace

at::Tensor checkpoint_layer(const Model& model, const Model::Body& layer, const at::Tensor& x) {
  auto as_now = [&model, layer, flags = requires_grad_flags(model)](const at::Tensor& input) {
    const auto restore =
        c10::make_scope_exit([&model, before = requires_grad_flags(model)] { set_requires_grad_flags(model, before); });
    set_requires_grad_flags(model, flags);
    return layer(input);
  };
  return ops::checkpoint(std::move(as_now), x);
}

}  // namespace rhea
