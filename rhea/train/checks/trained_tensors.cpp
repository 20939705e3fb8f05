#include "rhea/train/checks/trained_tensors.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/train/training_state.h"

#include <algorithm>
#include <ranges>
#include <set>

namespace rhea {
namespace {

std::vector<NamedTensor> tensors_outside_model(const TrainingState& state) {
  std::set<const void*> own;
  for (const Parameter& parameter : state.model.parameters()) {
    own.insert(parameter.kept().unsafeGetTensorImpl());
  }
  std::vector<NamedTensor> outside = state.optimizer.parameters();
  std::erase_if(outside, [&own](const NamedTensor& each) {
    return !each.tensor.requires_grad() || own.contains(each.tensor.unsafeGetTensorImpl());
  });
  return outside;
}

bool is_registered(const at::Tensor& tensor, const Optimizer& optimizer) {
  for (const auto& read : optimizer.recipe_state()) {
    const TensorMap registered = read();
    if (std::ranges::any_of(registered | std::views::values, [&](const at::Tensor& each) { return each.is_alias_of(tensor); })) {
      return true;
    }
  }
  return false;
}

}  // namespace

void require_saved_tensors(const TrainingState& state, bool is_unreduced) {
  for (const NamedTensor& outside : tensors_outside_model(state)) {
    if (is_unreduced || !is_registered(outside.tensor, state.optimizer)) {
      fail_usage(
          "the optimizer trains {:?}, which is not a parameter of the model, so it would not be all-reduced or saved. Create it "
          "with model->add_parameter() and materialize(), before build_optimizer()",
          outside.name);
    }
  }
}

void clear_outside_gradients(const TrainingState& state) {
  for (const NamedTensor& outside : tensors_outside_model(state)) {
    outside.tensor.mutable_grad().reset();
  }
}

}  // namespace rhea
