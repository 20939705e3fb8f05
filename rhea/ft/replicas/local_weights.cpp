#include "rhea/ft/replicas/local_weights.h"

#include "rhea/distributed/process_group.h"
#include "rhea/ft/config/fault_tolerant_config.h"
#include "rhea/ft/replicas/replica_mesh.h"
#include "rhea/optim/optimizer.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

#include <utility>

namespace rhea {
namespace {

std::vector<at::Tensor> weights_of(const Model& model) {
  std::vector<at::Tensor> weights;
  for (const NamedTensor& parameter : trained_parameters(model)) {
    weights.push_back(parameter.tensor);
  }
  return weights;
}

std::vector<at::Tensor> copies_of(const std::vector<at::Tensor>& tensors) {
  std::vector<at::Tensor> copies;
  for (const at::Tensor& tensor : tensors) {
    copies.push_back(tensor.detach().clone());
  }
  return copies;
}

void copy_into(const std::vector<at::Tensor>& weights, const std::vector<at::Tensor>& values) {
  const c10::NoGradGuard no_grad;
  for (std::size_t i = 0; i < weights.size(); ++i) {
    weights[i].copy_(values[i]);
  }
}

}  // namespace

LocalWeights::LocalWeights(const Model& model, const DilocoConfig& config)
    : weights_(weights_of(model)),
      fragments_(config.num_fragments),
      outer_lr_(config.outer_lr),
      outer_optimizer_(build_optimizer(
          {.name = "SGD", .weight_decay = 0, .momentum = config.outer_momentum, .nesterov = config.outer_momentum > 0},
          trained_parameters(model))) {}

LocalWeights::~LocalWeights() = default;

// Neighbouring layers are in one fragment.
bool LocalWeights::is_in_fragment(std::size_t parameter, std::int64_t round) const {
  return static_cast<std::int64_t>(parameter) * fragments_ / std::ssize(weights_) == round % fragments_;
}

void LocalWeights::train(std::int64_t round, const std::function<StepLosses()>& make_steps) {
  if (trained_ == round) {
    return;
  }
  std::vector<at::Tensor> agreed = copies_of(weights_);
  if (!own_.empty() && next_round_ == round) {
    copy_into(weights_, own_);
  }
  const StepLosses losses = make_steps();
  forget();
  if (losses.global_valid_labels > 0) {  // else the group has no rows of this round, or has yet to get the others' weights
    losses_ = losses;
    trained_ = round;
  }
  leave_own_weights(std::move(agreed));
}

void LocalWeights::leave_own_weights(std::vector<at::Tensor> agreed) {
  const c10::NoGradGuard no_grad;
  for (std::size_t i = 0; i < weights_.size(); ++i) {
    if (trained_) {
      changes_.push_back(is_in_fragment(i, *trained_) ? agreed[i] - weights_[i] : at::Tensor());
      if (fragments_ > 1) {
        own_.push_back(weights_[i].detach().clone());
      }
    }
    weights_[i].copy_(agreed[i]);
    agreed[i].reset();  // one by one, for the sake of memory
  }
}

void LocalWeights::forget() {
  trained_.reset();
  changes_.clear();
  own_.clear();
  losses_ = {.loss_sum = at::zeros({}, weights_.front().options().requires_grad(false))};
}

StepLosses LocalWeights::average_changes(ProcessGroup& replicas) {
  replicas.barrier();  // one may have trained for longer than the timeout of a message
  // A group that comes back does not know the others' round, and may have trained in an earlier one.
  const std::int64_t round = all_reduce(replicas, trained_.value_or(0), ReduceOp::kMax);
  if (trained_ != round) {
    forget();
  }
  const std::int64_t all_labels = all_reduce(replicas, losses_.global_valid_labels, ReduceOp::kSum);
  const double share = all_labels > 0 ? static_cast<double>(losses_.global_valid_labels) / static_cast<double>(all_labels) : 0.0;
  std::vector<at::Tensor> gradients;
  for (std::size_t i = 0; i < weights_.size(); ++i) {
    at::Tensor& gradient = weights_[i].mutable_grad();
    gradient = at::Tensor();
    if (is_in_fragment(i, round)) {
      gradient = trained_ ? changes_[i] * share : at::zeros_like(weights_[i]).detach();
      gradients.push_back(gradient);
    }
  }
  all_reduce_sum(replicas, gradients);
  return losses_;
}

void LocalWeights::update() {
  outer_optimizer_->step(outer_lr_);
  for (std::size_t i = 0; i < own_.size(); ++i) {
    if (is_in_fragment(i, *trained_)) {
      own_[i].copy_(weights_[i].detach());
    }
  }
  next_round_ = trained_.value_or(0) + 1;
  trained_.reset();
  changes_.clear();
}

StepLosses LocalWeights::compute_pseudo_gradients(std::int64_t round, ReplicaMesh& mesh,
                                                  const std::function<StepLosses()>& make_steps) {
  StepLosses losses;
  train(round, [&] {
    mesh.alone([&] { losses = make_steps(); });
    return losses;
  });
  losses = average_changes(mesh.groups().replicas);
  losses.global_valid_labels = all_reduce(mesh.groups().ranks, losses.valid_labels, ReduceOp::kSum);
  return losses;
}

}  // namespace rhea
