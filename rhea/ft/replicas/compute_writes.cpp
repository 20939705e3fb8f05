#include "rhea/ft/replicas/compute_writes.h"

#include "rhea/core/error.h"
#include "rhea/ft/replicas/frozen_weights.h"
#include "rhea/models/model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/train/progress.h"

#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kOptimizerPrefix = "optimizer ";

// A registered number gets a new tensor whenever it is read, so only its value shows a write.
bool is_number(const at::Tensor& tensor) {
  return tensor.is_cpu() && tensor.numel() == 1;
}

}  // namespace

TensorMap tensors_of_run(const TrainingState& state) {
  TensorMap tensors;
  for (const Parameter& parameter : state.model.parameters()) {
    if (state.model.is_checkpointed(parameter)) {
      tensors.emplace(parameter.name, parameter.kept());
    }
  }
  for (const auto& [name, tensor] : state.optimizer.state()) {
    tensors.emplace(fmt::format("{}{}", kOptimizerPrefix, name), tensor);
  }
  for (const auto& read : state.optimizer.recipe_state()) {
    tensors.merge(read());
  }
  return tensors;
}

std::vector<at::Tensor> shared_recipe_state(const TrainingState& state) {
  std::vector<at::Tensor> tensors;
  if (state.outer_optimizer != nullptr) {
    return tensors;  // DiLoCo's replicas differ between its rounds
  }
  for (const auto& read : state.optimizer.recipe_state()) {
    for (const auto& [name, tensor] : read()) {
      if (tensor.numel() > 1) {
        tensors.push_back(tensor);
      }
    }
  }
  return tensors;
}

bool ComputeWrites::needs_copy(const std::string& name) const {
  if (!has_committed_ || steps_optimizer_) {
    return true;
  }
  return !name.starts_with(kOptimizerPrefix) && (moves_weights_ || written_earlier_.contains(name));
}

void ComputeWrites::begin() {
  if (state_->outer_optimizer != nullptr) {
    return;  // DiLoCo's local steps are kept through a failure, and stay with their replica
  }
  for (const auto& [name, tensor] : tensors_of_run(*state_)) {
    Before before{.storage = tensor.storage().getWeakStorageImpl(), .version = tensor._version()};
    if (!name.starts_with(kOptimizerPrefix) && tensor.numel() > 0) {
      before.checksum = wrapping_sum(tensor);
    }
    if (is_number(tensor) || needs_copy(name)) {
      before.copy = tensor.detach().to(at::kCPU, /*non_blocking=*/false, /*copy=*/true);
    }
    before_.insert_or_assign(name, std::move(before));
  }
}

TensorMap ComputeWrites::written() const {
  TensorMap tensors = before_.empty() ? TensorMap() : tensors_of_run(*state_);
  std::erase_if(tensors, [this](const auto& entry) {
    const auto& [name, tensor] = entry;
    if (!before_.contains(name)) {
      return true;  // a frozen weight that `compute` has unfrozen
    }
    const Before& before = before_.at(name);
    if (is_number(tensor) && before.copy.defined()) {
      return tensor.equal(before.copy) || (tensor.isnan().all().template item<bool>() && before.copy.isnan().all().item<bool>());
    }
    const bool is_same = tensor.storage().unsafeGetStorageImpl() == before.storage._unsafe_get_target();
    if (!is_same || tensor._version() != before.version) {
      return false;
    }
    return !before.checksum.defined() || wrapping_sum(tensor).equal(before.checksum);
  });
  return tensors;
}

void ComputeWrites::roll_back() const {
  for (const auto& [name, tensor] : written()) {
    const at::Tensor& copy = before_.at(name).copy;
    if (!copy.defined()) {
      fail(
          "step {} failed after `compute` had changed {} for the first time, which cannot be undone. Restart this replica to "
          "heal it, or to resume from the last checkpoint",
          state_->progress.step + 1, name);
    }
    tensor.detach().copy_(copy);
  }
}

void ComputeWrites::end(bool is_committed) {
  for (const auto& [name, tensor] : written()) {
    written_earlier_.insert(name);
    moves_weights_ = moves_weights_ || tensor.requires_grad();
    steps_optimizer_ = steps_optimizer_ || name.starts_with(kOptimizerPrefix);
  }
  before_.clear();
  has_committed_ = has_committed_ || is_committed;
}

}  // namespace rhea
