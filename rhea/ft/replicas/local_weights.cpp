#include "rhea/ft/replicas/local_weights.h"

#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"
#include "rhea/ft/config/fault_tolerant_config.h"
#include "rhea/ft/groups/int8_all_reduce.h"
#include "rhea/ft/replicas/replica_mesh.h"
#include "rhea/models/model.h"
#include "rhea/optim/expert_bias.h"
#include "rhea/optim/optimizer.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/stack.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <future>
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

// Uses the full shapes, so that all ranks agree. By bytes, the largest remaining tensor goes to the smallest fragment.
std::vector<std::int64_t> assign_fragments(const Model& model, const DilocoConfig& config) {
  std::vector<std::pair<std::int64_t, std::int64_t>> sizes_and_indices;
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      sizes_and_indices.emplace_back(parameter.numel(), std::ssize(sizes_and_indices));
    }
  }
  std::ranges::sort(sizes_and_indices, std::greater());
  std::vector<std::int64_t> fragment_of(sizes_and_indices.size());
  std::vector<std::int64_t> totals(config.num_fragments);
  for (const auto& [size, index] : sizes_and_indices) {
    const std::int64_t smallest = std::ranges::min_element(totals) - totals.begin();
    fragment_of[index] = smallest;
    totals[fragment_of[index]] += size;
  }
  return fragment_of;
}

// No loss has been computed with the weights of the last local step, and their average would spoil all replicas.
void require_finite_changes(const std::vector<at::Tensor>& changes, std::int64_t round) {
  std::vector<at::Tensor> sums;
  for (const at::Tensor& change : changes) {
    if (change.defined()) {
      sums.push_back(change.sum());
    }
  }
  if (!sums.empty() && !std::isfinite(at::stack(sums).sum().item<double>())) {
    fail(
        "step {}: this replica's weights have diverged to NaN or infinity. If the others train on, check its hardware; "
        "otherwise lower optimizer.lr",
        round + 1);
  }
}

// The bias that balances experts is only averaged: momentum would make it overshoot.
std::unique_ptr<Optimizer> build_outer_optimizer(const Model& model, const DilocoConfig& config) {
  ParameterGroup weights{.rule = sgd({.momentum = config.outer_momentum, .nesterov = config.outer_momentum > 0}),
                         .parameters = {}};
  ParameterGroup biases{.rule = sgd({}), .parameters = {}, .lr_scale = 1 / config.outer_lr};
  for (const NamedTensor& parameter : trained_parameters(model)) {
    (is_balancing_bias(parameter) ? biases : weights).parameters.push_back(parameter);
  }
  return std::make_unique<Optimizer>(biases.parameters.empty() ? std::vector{weights} : std::vector{weights, biases});
}

StepLosses train_alone(ReplicaMesh& mesh, const std::function<StepLosses()>& make_steps) {
  StepLosses losses;
  mesh.alone([&] { losses = make_steps(); });
  return losses;
}

StepLosses with_labels_of_quorum(StepLosses losses, ReplicaMesh& mesh) {
  losses.global_valid_labels = all_reduce(mesh.groups().ranks, losses.valid_labels, ReduceOp::kSum);
  return losses;
}

}  // namespace

LocalWeights::LocalWeights(const Model& model, const DilocoConfig& config)
    : weights_(weights_of(model)),
      fragments_(config.num_fragments),
      fragment_of_(assign_fragments(model, config)),
      delay_(config.fragment_sync_delay),
      quantizes_(config.should_quantize),
      outer_lr_(config.outer_lr),
      outer_optimizer_(build_outer_optimizer(model, config)) {}

LocalWeights::~LocalWeights() = default;

bool LocalWeights::is_in_fragment(std::size_t parameter, std::int64_t round) const {
  return fragment_of_[parameter] == round % fragments_;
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
  require_finite_changes(changes_, round);
}

void LocalWeights::leave_own_weights(std::vector<at::Tensor> agreed) {
  const c10::NoGradGuard no_grad;
  for (std::size_t i = 0; i < weights_.size(); ++i) {
    if (trained_) {
      changes_.push_back(is_in_fragment(i, *trained_) ? agreed[i] - weights_[i] : at::Tensor());
      if (fragments_ > 1 || delay_ > 0) {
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

// Reads nothing that local steps write.
LocalWeights::Average LocalWeights::all_reduce_changes(ProcessGroup& replicas, std::int64_t labels) const {
  replicas.barrier();  // one may have trained for longer than the timeout of a message
  // A group that comes back does not know the others' round, and may have trained in an earlier one.
  const std::int64_t round = all_reduce(replicas, trained_.value_or(0), ReduceOp::kMax);
  const bool contributes = trained_ == round;
  const std::int64_t all_labels = all_reduce(replicas, contributes ? labels : 0, ReduceOp::kSum);
  const double share = all_labels > 0 ? static_cast<double>(labels) / static_cast<double>(all_labels) : 0.0;
  Average average{.round = round, .gradients = std::vector<at::Tensor>(weights_.size())};
  std::vector<at::Tensor> of_fragment;
  for (std::size_t i = 0; i < weights_.size(); ++i) {
    if (is_in_fragment(i, round)) {
      average.gradients[i] = contributes ? changes_[i] * share : at::zeros_like(weights_[i]).detach();
      of_fragment.push_back(average.gradients[i]);
    }
  }
  if (quantizes_) {
    all_reduce_in_int8(replicas, of_fragment);
  } else {
    all_reduce_sum(replicas, of_fragment);
  }
  return average;
}

void LocalWeights::set_gradients(const Average& average) {
  if (trained_ != average.round) {
    forget();
  }
  for (std::size_t i = 0; i < weights_.size(); ++i) {
    weights_[i].mutable_grad() = average.gradients[i];
  }
}

// When another replica is lost, only some ranks of this one may have learned that their round is over.
bool LocalWeights::agree_on_retry(std::int64_t round, ReplicaMesh& mesh) {
  bool all_have_trained = trained_ == round;
  mesh.alone([&] {
    all_have_trained = all_reduce(mesh.groups().ranks, static_cast<std::int64_t>(all_have_trained), ReduceOp::kMin) != 0;
  });
  if (trained_ == round && !all_have_trained) {
    forget();
  }
  return all_have_trained;
}

void LocalWeights::swap_with_own_weights() {
  const c10::NoGradGuard no_grad;
  for (std::size_t i = 0; i < weights_.size(); ++i) {
    weights_[i].copy_(std::exchange(own_[i], weights_[i].clone()));
  }
}

void LocalWeights::update() {
  const c10::NoGradGuard no_grad;
  std::vector<std::size_t> averaged;
  for (std::size_t i = 0; i < own_.size(); ++i) {
    if (trained_ && is_in_fragment(i, *trained_)) {
      averaged.push_back(i);
      own_[i].sub_(weights_[i]).add_(changes_[i]);  // what changed during the all-reduce: without a delay, exactly 0
    }
  }
  outer_optimizer_->step(outer_lr_);
  for (const std::size_t i : averaged) {
    own_[i].add_(weights_[i]);
  }
  next_round_ = trained_.value_or(0) + 1;
  trained_.reset();
  changes_.clear();
}

StepLosses LocalWeights::average_changes(ProcessGroup& replicas) {
  for (const at::Tensor& weight : weights_) {
    weight.mutable_grad().reset();  // makes room
  }
  set_gradients(all_reduce_changes(replicas, losses_.global_valid_labels));
  return losses_;
}

StepLosses LocalWeights::compute_pseudo_gradients(std::int64_t round, ReplicaMesh& mesh, std::span<const Microbatch> microbatches,
                                                  std::size_t per_step, const LocalSteps& make_steps) {
  const bool is_retry = agree_on_retry(round, mesh);
  if (delay_ == 0) {
    train(round, [&] { return train_alone(mesh, [&] { return make_steps(microbatches); }); });
    return with_labels_of_quorum(average_changes(quantizes_ ? mesh.counterparts() : mesh.groups().replicas), mesh);
  }
  const std::size_t steps = (microbatches.size() + per_step - 1) / per_step;
  const std::size_t early = steps > delay_ ? (steps - delay_) * per_step : microbatches.size();
  train(round, [&] { return train_alone(mesh, [&] { return make_steps(microbatches.first(early)); }); });
  std::future<Average> average = std::async(std::launch::async, &LocalWeights::all_reduce_changes, this,
                                            std::ref(mesh.counterparts()), losses_.global_valid_labels);
  if (trained_ && !is_retry && early < microbatches.size()) {
    swap_with_own_weights();
    losses_ = sum_of(std::array{losses_, train_alone(mesh, [&] { return make_steps(microbatches.subspan(early)); })});
    swap_with_own_weights();
  }
  set_gradients(average.get());
  mesh.groups().ranks.barrier();  // which has no timeout, for the delayed steps of a slow replica
  return with_labels_of_quorum(losses_, mesh);
}

}  // namespace rhea
