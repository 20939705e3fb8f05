#include "rhea/optim/optimizer.h"

#include "rhea/core/error.h"
#include "rhea/core/work_meter.h"

#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <set>
#include <utility>

namespace rhea {
namespace {

void check(const std::vector<ParameterGroup>& groups) {
  std::set<std::string_view> names;
  at::Device device = at::kCPU;
  for (const ParameterGroup& group : groups) {
    for (const auto& [name, tensor] : group.parameters) {
      device = names.empty() ? tensor.device() : device;
      if (!names.insert(name).second) {
        fail("optimizer: two parameters are named {}", name);
      }
      const bool has_dtype =
          tensor.scalar_type() == at::kFloat || (tensor.scalar_type() == at::kBFloat16 && group.rule->rounds_stochastically());
      if (!tensor.is_leaf() || !tensor.is_contiguous() || !has_dtype) {
        fail("optimizer: parameter {} must be a contiguous float32 leaf, found {}{}{}", name, c10::toString(tensor.scalar_type()),
             tensor.is_contiguous() ? "" : ", not contiguous", tensor.is_leaf() ? "" : ", not a leaf");
      }
      if (tensor.device() != device) {
        fail("optimizer: parameter {} is on {}, others on {}; all must be on one device", name, tensor.device().str(),
             device.str());
      }
    }
  }
  if (names.empty()) {
    fail("optimizer: there is no parameter to train");
  }
}

// Gradients are read, parameters and state read and written.
WorkAmount amount_of(const GroupUpdate& update) {
  double bytes = 0;
  for (const at::Tensor& parameter : update.parameters) {
    bytes += 3.0 * static_cast<double>(parameter.nbytes());
  }
  for (const std::vector<at::Tensor>& tensors : update.state) {
    for (const at::Tensor& state : tensors) {
      bytes += 2.0 * static_cast<double>(state.nbytes());
    }
  }
  return {.bytes = bytes};
}

// Fused kernels leave the version counters alone, by which autograd, FSDP and replicas notice a write.
void mark_as_written(const GroupUpdate& update) {
  for (const at::Tensor& parameter : update.parameters) {
    parameter.unsafeGetTensorImpl()->bump_version();
  }
  for (const std::vector<at::Tensor>& tensors : update.state) {
    for (const at::Tensor& state : tensors) {
      state.unsafeGetTensorImpl()->bump_version();
    }
  }
}

}  // namespace

std::vector<at::Tensor> UpdateRule::initial_state(const at::Tensor& parameter) const {
  std::vector<at::Tensor> state(state_names().size());
  std::ranges::generate(state, [&] { return at::zeros_like(parameter, at::kFloat); });
  return state;
}

Optimizer::Optimizer(std::vector<ParameterGroup> groups) {
  check(groups);
  for (ParameterGroup& options : groups) {
    if (options.parameters.empty()) {
      continue;
    }
    Group group{.options = std::move(options), .state = {}};
    group.state.resize(group.options.rule->state_names().size());
    for (const auto& [name, parameter] : group.options.parameters) {
      const std::vector<at::Tensor> state = group.options.rule->initial_state(parameter.detach());
      for (std::size_t kept = 0; kept < group.state.size(); ++kept) {
        group.state[kept].push_back(state.at(kept));
      }
      group.indices.push_back({.row_stride = parameter.dim() > 0 ? parameter.size(-1) : 1});
    }
    groups_.push_back(std::move(group));
  }
  step_ = at::zeros({}, groups_.front().options.parameters.front().tensor.options().dtype(at::kFloat).requires_grad(false));
}

void Optimizer::step(double lr) {
  const c10::AutoGradMode no_grad(false);
  step_.add_(1);
  for (const auto& [options, state, indices] : groups_) {
    GroupUpdate update;
    update.state.resize(state.size());
    update.step = step_;
    update.lr = lr * options.lr_scale;
    update.weight_decay = options.weight_decay;
    for (std::size_t i = 0; i < options.parameters.size(); ++i) {
      const auto& [name, parameter] = options.parameters[i];
      if (!parameter.grad().defined()) {
        continue;
      }
      update.names.push_back(name);
      update.parameters.push_back(parameter);
      update.indices.push_back(indices[i]);
      // The fused kernels walk memory front to back.
      update.gradients.push_back(parameter.grad().contiguous());
      for (std::size_t kept = 0; kept < state.size(); ++kept) {
        update.state[kept].push_back(state[kept][i]);
      }
    }
    if (!update.parameters.empty()) {
      const WorkScope scope(Work::kOptimizer, [&] { return amount_of(update); });
      options.rule->apply(update);
      mark_as_written(update);
    }
  }
}

void Optimizer::zero_grad() {
  for (const Group& group : groups_) {
    for (const NamedTensor& parameter : group.options.parameters) {
      parameter.tensor.mutable_grad() = at::Tensor();
    }
  }
}

std::vector<NamedTensor> Optimizer::parameters() const {
  std::vector<NamedTensor> all;
  for (const Group& group : groups_) {
    all.insert(all.end(), group.options.parameters.begin(), group.options.parameters.end());
  }
  return all;
}

std::vector<NamedTensor> Optimizer::named_state() const {
  std::vector<NamedTensor> named = {{"step", step_}};
  for (const auto& [options, state, indices] : groups_) {
    const std::vector<std::string> kept = options.rule->state_names();
    for (std::size_t k = 0; k < kept.size(); ++k) {
      for (std::size_t i = 0; i < options.parameters.size(); ++i) {
        named.push_back({options.parameters[i].name + "." + kept[k], state[k][i]});
      }
    }
  }
  return named;
}

TensorMap Optimizer::state() const {
  TensorMap map;
  for (auto& [name, tensor] : named_state()) {
    map.emplace(std::move(name), std::move(tensor));
  }
  return map;
}

void Optimizer::load_state(const TensorMap& saved) {
  check_and_copy(saved, named_state(), "the saved optimizer state");
}

void Optimizer::place_shard(std::string_view name, ops::ElementIndex index) {
  for (Group& group : groups_) {
    for (std::size_t i = 0; i < group.indices.size(); ++i) {
      if (group.options.parameters[i].name == name) {
        group.indices[i] = index;
      }
    }
  }
}

void Optimizer::wrap_rules(const std::function<std::shared_ptr<const UpdateRule>(const ParameterGroup&)>& wrap) {
  for (Group& group : groups_) {
    group.options.rule = wrap(group.options);
  }
}

}  // namespace rhea
