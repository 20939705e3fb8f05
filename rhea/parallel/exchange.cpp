#include "rhea/parallel/exchange.h"

#include "rhea/core/text.h"
#include "rhea/ops/gradient.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>
#include <c10/core/StorageImpl.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

// Which layer a parameter belongs to, by the number in its name: "layers.3.attention.wq.weight".
std::optional<std::size_t> layer_of(std::string_view name) {
  while (!name.empty()) {
    const std::string_view part = name.substr(0, name.find('.'));
    if (const auto layer = parse_number<std::size_t>(part)) {
      return layer;
    }
    name.remove_prefix(std::min(name.size(), part.size() + 1));
  }
  return std::nullopt;
}

// The size of its storage stays, so that views of a closed matrix can be made. Reading one throws.
void free_memory(const at::Tensor& whole) {
  c10::StorageImpl* storage = whole.storage().unsafeGetStorageImpl();
  storage->set_data_ptr_noswap(c10::DataPtr(nullptr, storage->device()));
  storage->release_data_and_set_meta_custom_data_ptr_error_msg_(
      "a sharded parameter was accessed outside its FSDP unit: it is unsharded only while its layer computes (rhea/parallel)");
}

void allocate_memory(const at::Tensor& whole) {
  c10::StorageImpl* storage = whole.storage().unsafeGetStorageImpl();
  storage->clear_data_ptr_access_error_msg_();
  storage->set_data_ptr_noswap(storage->allocator()->allocate(storage->nbytes()));
}

// What the model computes with. The gradient is fp32 whatever the dtype.
at::Tensor closed_leaf(const Parameter& parameter, at::ScalarType dtype) {
  at::Tensor whole = at::empty(parameter.shape, parameter.shard.options().dtype(dtype).requires_grad(false));
  free_memory(whole);
  whole.set_requires_grad(true);
  if (dtype != at::kFloat) {
    whole.set_grad_dtype(at::kFloat);
  }
  return whole;
}

}  // namespace

at::Tensor gradient_or_zeros(const at::Tensor& leaf) {
  at::Tensor& gradient = leaf.mutable_grad();
  if (!gradient.defined()) {
    gradient = at::zeros(leaf.sizes(), leaf.options().dtype(at::kFloat).requires_grad(false));
  }
  return gradient;
}

Exchange::Exchange(Model& model, ProcessGroup& shards, ProcessGroup& replicas, const ParallelOptions& options)
    : model_(model), shards_(shards), replicas_(replicas), options_(options) {}

bool Exchange::sums(const Parameter& parameter) const {
  constexpr std::int64_t kWorthAMessage = 1 << 16;  // elements; smaller ones are better sent together
  if (parameter.name.ends_with(kTokenRowsSuffix)) {
    return false;  // they belong to no unit: their gradient is complete only at the end of backward
  }
  return is_sharded() ? parameter.shard.defined() : parameter.numel() >= kWorthAMessage;
}

// Parameters come in the order of their use: before the layers, in them, after them.
void Exchange::build_units() {
  if (!units_.empty()) {
    return;
  }
  const auto layers = static_cast<std::size_t>(model_.shape().layers);
  units_.resize(layers + 2);
  bool is_before_layers = true;
  for (Parameter& parameter : model_.parameters()) {
    const std::optional<std::size_t> layer = layer_of(parameter.name);
    is_before_layers = is_before_layers && !layer;
    if (!parameter.is_trained() || !sums(parameter)) {
      continue;
    }
    if (is_sharded()) {
      // The gradient of a tied table passes through a tensor of the table's dtype.
      const bool is_tied = model_.shape().tied && &parameter == &model_.output_weight();
      parameter.tensor = closed_leaf(parameter, is_tied ? at::kFloat : model_.compute_dtype());
    }
    units_[layer ? std::min(*layer, layers - 1) + 1 : is_before_layers ? 0 : layers + 1].parameters.push_back(&parameter);
  }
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
  units_[unit].arriving = shards_.all_gather(std::move(wholes));
  units_[unit].state = Unit::State::kArriving;
}

void Exchange::open(std::size_t unit, std::size_t next) {
  start_gather(unit);
  units_[unit].arriving.wait();
  units_[unit].state = Unit::State::kOpen;
  start_gather(next);
}

void Exchange::close(std::size_t unit) {
  if (!is_sharded() || stays_open_ || units_[unit].state == Unit::State::kClosed) {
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
  units_[unit].passes += ops::needs_gradient({x}) ? 1 : 0;
  const at::Tensor input = ops::when_backward(x, [this, unit] { end_pass(unit); });
  open(unit, unit + 1);
  const at::Tensor y = body(input);
  const bool is_tied = model_.shape().tied;
  if (unit == head) {  // what reads it, the loss, comes after it and has its backward pass first
    return ops::when_backward(y, [this, head, last_layer, is_tied] {
      close(is_tied ? 0 : head);
      start_gather(last_layer);
    });
  }
  const bool is_used_soon = unit == last_layer && y.requires_grad() && options_.reshard_after_forward == Reshard::kDefault;
  const bool is_head_too = unit == 0 && is_tied;
  if (!is_head_too && !is_used_soon && options_.reshard_after_forward != Reshard::kNever) {
    close(unit);
  }
  // An embedding's backward pass does not read its table.
  return unit == 0 ? y : ops::when_backward(y, [this, unit] { open(unit, unit > 1 ? unit - 1 : units_.size()); });
}

void Exchange::begin(bool is_last) {
  build_units();
  is_last_ = is_last;
  stays_open_ = false;
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    close(unit);  // what a validation has left open is older than the last update
    units_[unit].passes = 0;
    units_[unit].is_reduced = false;
  }
}

// Backward does not come to units whose input wants no gradient, and not to the embedding.
void Exchange::finish() {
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
  stays_open_ = false;
  for (std::size_t unit = 0; unit < units_.size(); ++unit) {
    units_[unit].arriving = {};
    close(unit);
  }
}

void Exchange::gather_all() {
  build_units();
  stays_open_ = false;  // the shards may have changed since an earlier call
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
  if (--units_[unit].passes == 0) {
    reduce(unit);
  }
}

void Exchange::reduce(std::size_t unit) {
  close(unit);
  advance_all();
  units_[unit].is_reduced = true;
  const bool waits_for_last = !is_sharded() || options_.accumulate_unsharded;
  if (!units_[unit].parameters.empty() && (is_last_ || !waits_for_last)) {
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
  const std::vector<Parameter*>& parameters = reduction.unit->parameters;
  if (reduction.stage == Stage::kBegin && is_sharded()) {
    for (const Parameter* parameter : parameters) {
      reduction.tensors.push_back(gradient_or_zeros(parameter->tensor));
      parameter->tensor.mutable_grad().reset();
    }
    reduction.messages = shards_.reduce_scatter(reduction.tensors);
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
