#include "rhea/train/checks/trained_tensors.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/models/decoder.h"
#include "rhea/models/model.h"
#include "rhea/optim/expert_bias.h"
#include "rhea/optim/optimizer.h"
#include "rhea/train/training_state.h"

#include <algorithm>
#include <ranges>
#include <set>

namespace rhea {
namespace {

std::vector<NamedTensor> tensors_outside_model(const TrainingState& state, std::vector<NamedTensor> tensors) {
  std::set<const void*> own;
  for (const Parameter& parameter : state.model.parameters()) {
    own.insert(parameter.kept().unsafeGetTensorImpl());
  }
  std::erase_if(tensors, [&own](const NamedTensor& each) {
    return !each.tensor.requires_grad() || own.contains(each.tensor.unsafeGetTensorImpl());
  });
  return tensors;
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

// The state of an optimizer is named after its parameters.
bool has_registered_state(const std::string& parameter, const Optimizer& optimizer) {
  return std::ranges::any_of(optimizer.recipe_state(), [&parameter](const auto& read) {
    const TensorMap registered = read();
    return std::ranges::any_of(registered | std::views::keys, [&](const std::string& key) { return key.starts_with(parameter); });
  });
}

}  // namespace

void require_one_optimizer(const TrainingState& state, std::map<std::string, std::int64_t>& versions) {
  std::set<const void*> stepped;
  for (const NamedTensor& each : state.optimizer.parameters()) {
    stepped.insert(each.tensor.unsafeGetTensorImpl());
  }
  for (const Parameter& parameter : state.model.parameters()) {
    const at::Tensor& kept = parameter.kept();
    if (!kept.grad().defined() || stepped.contains(kept.unsafeGetTensorImpl()) ||
        has_registered_state(parameter.name, state.optimizer)) {
      continue;
    }
    if (versions.empty()) {
      warn_about("recipe", "{} has a gradient, but the run's optimizer lacks it", parameter.name);
    }
    if (versions.try_emplace(parameter.name, kept._version()).first->second != kept._version()) {
      fail_usage(
          "{} is trained by another optimizer than the run's, whose state a resume would lose. Give the run one Optimizer with a "
          "ParameterGroup for each part of the model, or pass that state to register_state()",
          parameter.name);
    }
  }
}

void require_one_module(const TrainingState& state, std::span<const NamedTensor> parameters,
                        std::map<const void*, std::int64_t>& versions) {
  for (const auto& [name, tensor] : tensors_outside_model(state, {parameters.begin(), parameters.end()})) {
    const std::int64_t first = versions.try_emplace(tensor.unsafeGetTensorImpl(), tensor._version()).first->second;
    if (first != tensor._version() && !is_registered(tensor, state.optimizer)) {
      fail_usage(
          "the recipe trains {:?} of a second Module, but a run saves one model, so a resume would reset it. Put both networks "
          "into one Module, or pass the second one's parameters to register_state()",
          name);
    }
  }
}

void require_balancing_rule(const TrainingState& state) {
  const auto* decoder = dynamic_cast<const Decoder*>(&state.model);
  if (decoder == nullptr || !decoder->args().moe.balances_by_bias) {
    return;
  }
  state.optimizer.wrap_rules([](const ParameterGroup& group) {
    for (const NamedTensor& parameter : group.parameters) {
      if (parameter.name.ends_with(kChoiceBias) && !is_expert_bias_rule(*group.rule)) {
        fail_usage("{} balances the experts, which needs a ParameterGroup with expert_bias_rule(), as in build_optimizer()",
                   parameter.name);
      }
    }
    return group.rule;
  });
}

void require_saved_tensors(const TrainingState& state, bool is_unreduced) {
  for (const NamedTensor& outside : tensors_outside_model(state, state.optimizer.parameters())) {
    if (is_unreduced || !is_registered(outside.tensor, state.optimizer)) {
      fail_usage(
          "the optimizer trains {:?}, which is not a parameter of the model, so it would not be all-reduced or saved. Create it "
          "with model->add_parameter() and materialize(), before build_optimizer()",
          outside.name);
    }
  }
}

void clear_outside_gradients(const TrainingState& state) {
  for (const NamedTensor& outside : tensors_outside_model(state, state.optimizer.parameters())) {
    outside.tensor.mutable_grad().reset();
  }
}

}  // namespace rhea
