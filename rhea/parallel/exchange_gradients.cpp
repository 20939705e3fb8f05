// How an Exchange sums gradients: over the shards, and then over the replicas.
#include "rhea/parallel/exchange.h"

#include "rhea/ops/gemm.h"
#include "rhea/parallel/expert_parallel.h"

#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

at::Tensor zero_gradient(const at::Tensor& leaf) {
  return at::zeros(leaf.sizes(), leaf.options().dtype(ops::gradient_dtype(leaf)).requires_grad(false));
}

}  // namespace

at::Tensor gradient_or_zeros(const at::Tensor& leaf) {
  at::Tensor& gradient = leaf.mutable_grad();
  if (!gradient.defined()) {
    gradient = zero_gradient(leaf);
  }
  return gradient;
}

bool Exchange::sums(const Parameter& parameter) const {
  return members_.contains(&parameter);
}

GradientUse Exchange::use_of(const Parameter& parameter) const {
  return members_.at(&parameter).use;
}

void Exchange::forget_uses() {
  for (auto& [parameter, member] : members_) {
    member.use = GradientUse::kUnused;
    member.late_gradient.reset();
  }
}

void Exchange::reduce_ready_units() {
  while (unreduced_units_ > 0 && units_[unreduced_units_ - 1].passes <= 0) {
    reduce(--unreduced_units_);
  }
}

void Exchange::reduce_remaining_units() {
  while (unreduced_units_ > 0) {
    reduce(--unreduced_units_);
  }
  while (!reductions_.empty()) {
    advance_all();
  }
  const bool has_sent_all = is_last_ && (is_sharded() || replicas_.size() > 1);
  for (auto& [parameter, member] : members_) {
    if (!parameter->tensor.grad().defined()) {
      continue;
    }
    member.use = has_sent_all ? GradientUse::kLate : GradientUse::kUsed;
    if (has_sent_all) {
      member.late_gradient = std::exchange(parameter->tensor.mutable_grad(), at::Tensor());
    }
  }
  for (auto& [parameter, gradient] : std::exchange(taken_, {})) {
    parameter->kept().mutable_grad() = std::move(gradient);
  }
}

void Exchange::add_late_gradient(const Parameter& parameter) {
  const c10::NoGradGuard no_grad;
  const at::Tensor& own = members_.at(&parameter).late_gradient;
  std::vector<at::Tensor> late = {own.defined() ? own : zero_gradient(parameter.tensor)};
  all_reduce_sum(expert_shards_ != nullptr && is_expert_stack(parameter) ? *expert_shards_ : shards_, late);
  all_reduce_sum(replicas_, late);
  const at::Tensor sum = gradient_or_zeros(parameter.kept());
  sum.add_(late.front().narrow(0, parameter.first_row, sum.size(0)));
}

void Exchange::reduce(std::size_t unit) {
  close(unit);
  advance_all();
  std::vector<Parameter*> trained = units_[unit].parameters;
  std::erase_if(trained, [](const Parameter* parameter) { return !parameter->is_trained(); });
  const bool waits_for_last = !is_sharded() || options_.accumulate_unsharded;
  if (!trained.empty() && (is_last_ || !waits_for_last)) {
    reductions_.push_back({.parameters = std::move(trained)});
    advance(reductions_.back());
  }
}

// Leaves the tensor without a gradient, so that one that arrives later is not mixed into the sum.
at::Tensor Exchange::take_gradient(const Parameter& parameter) {
  if (parameter.tensor.grad().defined()) {
    members_.at(&parameter).use = GradientUse::kUsed;
  }
  const at::Tensor gradient = gradient_or_zeros(parameter.tensor).contiguous();
  parameter.tensor.mutable_grad().reset();
  return gradient;
}

void Exchange::advance_all() {
  reductions_.remove_if([this](Reduction& reduction) { return !advance(reduction); });
}

// Waits for the messages that are under way, and sends the next. False: the gradients have arrived.
bool Exchange::advance(Reduction& reduction) {
  using Stage = Reduction::Stage;
  const c10::NoGradGuard no_grad;
  reduction.messages.wait();
  const std::vector<Parameter*>& parameters = reduction.parameters;
  if (reduction.stage == Stage::kBegin && is_sharded()) {
    for (const Parameter* parameter : parameters) {
      reduction.tensors.push_back(take_gradient(*parameter));
    }
    reduction.messages = over_shards(&ProcessGroup::reduce_scatter, parameters, reduction.tensors);
    reduction.stage = Stage::kOverShards;
    return true;
  }
  if (reduction.stage == Stage::kOverShards) {
    for (std::size_t i = 0; i < parameters.size(); ++i) {
      const at::Tensor& shard = parameters[i]->shard;
      const at::Tensor own = reduction.tensors[i].narrow(0, parameters[i]->first_row, shard.size(0));
      at::Tensor& sum = shard.mutable_grad();
      sum = sum.defined() ? sum.add_(own) : own.clone();  // the other rows' memory is free now
    }
    reduction.tensors.clear();
  }
  if (reduction.stage <= Stage::kOverShards && is_last_ && replicas_.size() > 1) {
    for (Parameter* parameter : parameters) {
      const at::Tensor sum = is_sharded() ? std::exchange(parameter->shard.mutable_grad(), {}) : take_gradient(*parameter);
      taken_.emplace_back(parameter, sum);
      reduction.tensors.push_back(sum);
    }
    reduction.messages = replicas_.reduce_scatter(reduction.tensors);
    reduction.stage = Stage::kOverReplicas;
    return true;
  }
  if (reduction.stage == Stage::kOverReplicas) {
    reduction.messages = replicas_.all_gather(reduction.tensors);
    reduction.stage = Stage::kToReplicas;
    return true;
  }
  return false;
}

}  // namespace rhea
