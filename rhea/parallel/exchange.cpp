#include "rhea/parallel/exchange.h"

#include "rhea/models/module.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/gradient.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/parallel/frozen_weights.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>
#include <c10/core/StorageImpl.h>
#include <torch/csrc/autograd/graph_task.h>

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

// The size of its storage stays, so that views of a closed matrix can be made. Reading one throws.
void free_memory(const at::Tensor& whole) {
  c10::StorageImpl* storage = whole.storage().unsafeGetStorageImpl();
  storage->set_data_ptr_noswap(c10::DataPtr(nullptr, storage->device()));
  storage->release_data_and_set_meta_custom_data_ptr_error_msg_(
      "a sharded parameter was accessed outside its FSDP unit: it is unsharded only while its layer computes (rhea/parallel). A "
      "Module's layer may use only its own matrices. In a language model, a tensor that passes between layers beside the hidden "
      "states needs DDP and activation_checkpoint.mode=none");
}

void allocate_memory(const at::Tensor& whole) {
  c10::StorageImpl* storage = whole.storage().unsafeGetStorageImpl();
  storage->clear_data_ptr_access_error_msg_();
  storage->set_data_ptr_noswap(storage->allocator()->allocate(storage->nbytes()));
}

// What the model computes with. The gradient has the shard's dtype.
at::Tensor closed_leaf(const Parameter& parameter, at::ScalarType dtype) {
  std::vector<std::int64_t> shape = parameter.shard.sizes().vec();
  shape.front() = parameter.local_shape().front();
  const auto options = parameter.shard.options().requires_grad(false);
  at::Tensor whole = at::empty(shape, parameter.is_sharded() ? options.dtype(dtype) : options);
  free_memory(whole);
  if (!parameter.is_sharded()) {
    return whole;
  }
  whole.set_requires_grad(true);
  if (dtype != parameter.trained_dtype) {
    whole.set_grad_dtype(parameter.trained_dtype);
  }
  return whole.set_requires_grad(parameter.tensor.requires_grad());
}

bool has_linear(const Model& model, const std::vector<Parameter*>& parameters) {
  return std::ranges::any_of(model.linears(),
                             [&parameters](const Linear& linear) { return std::ranges::count(parameters, linear.weight) > 0; });
}

}  // namespace

at::Tensor gradient_or_zeros(const at::Tensor& leaf) {
  at::Tensor& gradient = leaf.mutable_grad();
  if (!gradient.defined()) {
    gradient = at::zeros(leaf.sizes(), leaf.options().dtype(ops::gradient_dtype(leaf)).requires_grad(false));
  }
  return gradient;
}

Exchange::Exchange(Model& model, ProcessGroup& shards, ProcessGroup& replicas, const ParallelOptions& options,
                   ProcessGroup* expert_shards)
    : model_(model),
      shards_(shards),
      replicas_(replicas),
      expert_shards_(expert_shards),
      options_(options),
      has_shards_(std::ranges::any_of(model.parameters(), [](const Parameter& parameter) { return parameter.shard.defined(); })) {
}

bool Exchange::sums(const Parameter& parameter) const {
  constexpr std::int64_t kWorthAMessage = 1 << 16;  // elements; smaller ones are better sent together
  if (parameter.name.ends_with(kTokenRowsSuffix)) {
    return false;  // they belong to no unit: their gradient is complete only at the end of backward
  }
  return has_shards_ ? parameter.shard.defined() : parameter.numel() >= kWorthAMessage;
}

void Exchange::build_units() {
  if (!units_.empty()) {
    return;
  }
  units_.resize(static_cast<std::size_t>(model_.shape().layers) + 2);
  for (Parameter& parameter : model_.parameters()) {
    const std::size_t unit =
        parameter.placement.is_copy ? units_.size() - 1 : static_cast<std::size_t>(model_.unit_of(parameter));
    const bool is_head = &parameter == &model_.output_weight();
    head_unit_ = is_head ? unit : head_unit_;
    const bool may_be_trained = parameter.is_sharded() || !has_shards_;  // now, or once a recipe unfreezes it
    if (!(may_be_trained && sums(parameter)) && !is_frozen_shard(parameter)) {
      continue;
    }
    if (is_sharded() && parameter.placement.is_present) {
      // The gradient of a tied table passes through a tensor of the table's dtype.
      const bool is_tied = is_head && (unit == 0 || parameter.placement.is_copy);
      const bool keeps_dtype = is_tied || parameter.trained_dtype != at::kFloat;
      parameter.tensor = closed_leaf(parameter, keeps_dtype ? parameter.trained_dtype : model_.compute_dtype());
    } else if (has_shards_) {
      parameter.tensor = parameter.shard.set_requires_grad(parameter.is_trained());
    }
    if (parameter.placement.is_present) {
      units_[unit].parameters.push_back(&parameter);
    }
  }
}

Pending Exchange::over_shards(Collective collective, const std::vector<Parameter*>& parameters,
                              const std::vector<at::Tensor>& tensors) {
  std::vector<at::Tensor> dense, experts;
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    (expert_shards_ != nullptr && is_expert_stack(*parameters[i]) ? experts : dense).push_back(tensors[i]);
  }
  Pending first = (shards_.*collective)(std::move(dense));
  Pending second = experts.empty() ? Pending() : (expert_shards_->*collective)(std::move(experts));
  return Pending([first, second]() mutable {
    first.wait();
    second.wait();
  });
}

void Exchange::start_gather(std::size_t unit) {
  if (!is_sharded() || unit >= units_.size() || units_[unit].state != Unit::State::kClosed) {
    return;
  }
  const c10::NoGradGuard no_grad;
  std::vector<at::Tensor> wholes;
  for (const Parameter* parameter : units_[unit].parameters) {
    allocate_memory(parameter->tensor);
    const at::Tensor whole(parameter->tensor.variable_data());  // whose versions autograd does not count
    whole.narrow(0, parameter->first_row, parameter->shard.size(0)).copy_(parameter->shard);
    wholes.push_back(whole);
  }
  units_[unit].arriving = over_shards(&ProcessGroup::all_gather, units_[unit].parameters, wholes);
  units_[unit].state = Unit::State::kArriving;
}

void Exchange::open(std::size_t unit, std::size_t next) {
  start_gather(unit);
  units_[unit].arriving.wait();
  units_[unit].state = Unit::State::kOpen;
  start_gather(next);
}

void Exchange::close(std::size_t unit) {
  const bool is_read = unit == head_unit_ && head_readers_ > 0;
  if (!is_sharded() || stays_open_ || keeps_for_next_ || is_read || units_[unit].state == Unit::State::kClosed) {
    return;
  }
  units_[unit].arriving.wait();
  for (const Parameter* parameter : units_[unit].parameters) {
    free_memory(parameter->tensor);
  }
  units_[unit].state = Unit::State::kClosed;
}

at::Tensor Exchange::run(std::int64_t part, const Model::Body& body, const at::Tensor& x) {
  build_units();
  const auto unit = static_cast<std::size_t>(part);
  const std::size_t head = units_.size() - 1, last_layer = head - 1;
  if (is_held_) {
    open(unit, unit + 1);
    return body(x);
  }
  units_[unit].passes += ops::needs_gradient({x}) ? 1 : 0;
  const at::Tensor input = ops::when_backward(x, [this, unit] { end_pass(unit); });
  // A prefetched matrix can be read before it has arrived. So a Module's first pass prefetches none, and such a read throws.
  const bool is_first_pass = !std::exchange(units_[unit].has_run, true) && dynamic_cast<const Module*>(&model_) != nullptr;
  open(unit, is_first_pass ? units_.size() : unit + 1);
  const at::Tensor y = body(input);
  if (y.requires_grad() && !ops::needs_gradient({x})) {
    ++units_[unit].passes;  // nothing reports the end of this pass, so the unit waits for finish()
  }
  if (unit == head) {  // what reads it, the loss, comes after it and has its backward pass first
    head_readers_ += y.requires_grad() ? 1 : 0;
    return ops::when_backward(y, [this, head, last_layer] {
      --head_readers_;
      if (head_unit_ != head) {
        close(head_unit_);
      }
      start_gather(last_layer);
    });
  }
  const bool is_used_soon = unit == last_layer && y.requires_grad() && options_.reshard_after_forward == Reshard::kDefault;
  if (unit != head_unit_ && !is_used_soon && options_.reshard_after_forward != Reshard::kNever) {
    close(unit);
  }
  // An embedding's backward pass does not read its table.
  const bool is_read_in_backward = unit > 0 || has_linear(model_, units_[0].parameters);
  return !is_read_in_backward ? y : ops::when_backward(y, [this, unit] { open(unit, unit > 1 ? unit - 1 : units_.size()); });
}

void Exchange::begin(bool is_last) {
  build_units();
  is_last_ = is_last;
  let_go();
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    close(unit);  // what a validation has left open is older than the last update
    units_[unit].passes = 0;
    units_[unit].is_reduced = false;
  }
  keeps_for_next_ = !is_last && options_.reshard_after_forward == Reshard::kNever;
}

void Exchange::hold() {
  is_held_ = stays_open_ = true;
}

void Exchange::let_go() {
  is_held_ = stays_open_ = false;
  head_readers_ = 0;
}

// Backward does not come to units whose input wants no gradient, and not to the embedding.
void Exchange::finish() {
  let_go();
  for (std::size_t unit = units_.size(); unit-- > 0;) {
    if (!units_[unit].is_reduced) {
      reduce(unit);
    }
  }
  while (!reductions_.empty()) {
    advance_all();
  }
}

void Exchange::abandon() {
  reductions_.clear();
  keeps_for_next_ = false;
  let_go();
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    units_[unit].arriving = {};
    close(unit);
  }
}

void Exchange::gather_all() {
  build_units();
  let_go();  // the shards may have changed since an earlier call
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    close(unit);
  }
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    open(unit, unit + 1);
  }
  stays_open_ = true;
}

// A loss may run the model several times, as on two answers to compare.
void Exchange::end_pass(std::size_t unit) {
  close(unit);
  const auto* wanted = torch::autograd::get_current_graph_task_exec_info();
  const bool is_probe = wanted != nullptr && !wanted->empty();  // autograd::grad() in a loss, before the step's backward pass
  if (!is_probe && --units_[unit].passes == 0) {
    reduce(unit);
  }
}

void Exchange::reduce(std::size_t unit) {
  close(unit);
  advance_all();
  units_[unit].is_reduced = true;
  for (const Parameter* parameter : units_[unit].parameters) {
    if (parameter->is_sharded() && !parameter->is_trained()) {
      parameter->tensor.mutable_grad().reset();
    }
  }
  const bool waits_for_last = !is_sharded() || options_.accumulate_unsharded;
  const bool has_gradients = std::ranges::any_of(units_[unit].parameters, &Parameter::is_trained);
  if (has_gradients && (is_last_ || !waits_for_last)) {
    reductions_.push_back({.unit = &units_[unit]});
    advance(reductions_.back());
  }
}

void Exchange::advance_all() {
  reductions_.remove_if([this](Reduction& reduction) { return !advance(reduction); });
}

// Waits for the messages that are under way, and sends the next. False: the gradients have arrived.
bool Exchange::advance(Reduction& reduction) {
  using Stage = Reduction::Stage;
  const c10::NoGradGuard no_grad;
  reduction.messages.wait();
  std::vector<Parameter*> parameters = reduction.unit->parameters;
  std::erase_if(parameters, [](const Parameter* parameter) { return !parameter->is_trained(); });
  if (reduction.stage == Stage::kBegin && is_sharded()) {
    for (const Parameter* parameter : parameters) {
      reduction.tensors.push_back(gradient_or_zeros(parameter->tensor).contiguous());
      parameter->tensor.mutable_grad().reset();
    }
    reduction.messages = over_shards(&ProcessGroup::reduce_scatter, parameters, reduction.tensors);
    reduction.stage = Stage::kOverShards;
    return true;
  }
  if (reduction.stage == Stage::kOverShards) {
    for (std::size_t i = 0; i < parameters.size(); ++i) {
      const at::Tensor &shard = parameters[i]->shard,
                       own = reduction.tensors[i].narrow(0, parameters[i]->first_row, shard.size(0));
      at::Tensor& sum = shard.mutable_grad();
      sum = sum.defined() ? sum.add_(own) : own.clone();  // the other rows' memory is free now
    }
    reduction.tensors.clear();
  }
  if (reduction.stage <= Stage::kOverShards && is_last_ && replicas_.size() > 1) {
    for (const Parameter* parameter : parameters) {
      reduction.tensors.push_back(gradient_or_zeros(parameter->kept()));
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
