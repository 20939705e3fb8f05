#include "tests/e2e/trainers/rhea_network.h"

#include <rhea/models/build_model.h>
#include <rhea/parallel/collectives.h>
#include <rhea/parallel/full_weights.h>
#include <rhea/pretrained/configured_model.h>

#include <ATen/TensorOperators.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <algorithm>
#include <utility>

namespace trainers {
namespace {

using rhea::Parameter;

rhea::Initializer random_values() {
  return rhea::Initializer::normal(0.3);
}

void change_before_sharding(const Habits& habits, rhea::Model& unbuilt, bool adds) {
  if (adds) {
    unbuilt.add_parameter(kAdded, added_shape(habits), random_values());
  }
  for (const Parameter& parameter : unbuilt.parameters()) {
    if (habits.freeze_by == "build" && habits.is_frozen_at_start(parameter.name)) {
      parameter.tensor.set_requires_grad(false);
    }
  }
}

}  // namespace

void customize(const Habits& habits, rhea::PretrainConfig& config) {
  if (!habits.is_added_early && habits.freeze_by != "build") {
    return;
  }
  config.model.custom = [&habits](const rhea::PretrainConfig& resolved) {
    auto unbuilt = rhea::build_model(rhea::configured_model_args(resolved));
    change_before_sharding(habits, *unbuilt, habits.is_added_early);
    return unbuilt;
  };
}

// Returns false if the call throws where it may.
bool RheaNetwork::is_accepted(const std::string& what, bool may_be_rejected, const std::function<void()>& call) {
  try {
    call();
    return true;
  } catch (const std::exception&) {
    if (!may_be_rejected) {
      throw;
    }
  }
  if (rejected_.insert(what).second) {
    records_.note("rejected", what);
  }
  return false;
}

std::unique_ptr<rhea::Module> RheaNetwork::build_module(bool adds) {
  auto module = std::make_unique<rhea::Module>();
  for (const Layer& layer : module_layers(habits_, *this)) {
    for (const LayerParameter& parameter : layer.parameters) {
      if (parameter.is_linear) {
        module->add_linear(parameter.name, parameter.rows, parameter.columns, random_values(), /*has_bias=*/true);
      } else {
        module->add_parameter(parameter.name, {parameter.rows, parameter.columns}, random_values());
      }
    }
    module->add_layer(layer.run);
  }
  change_before_sharding(habits_, *module, adds);
  return module;
}

void RheaNetwork::add_if_missing() {
  if (habits_.added == "none" || std::ranges::count(model()->parameters(), kAdded, &Parameter::name) > 0) {
    return;
  }
  Parameter& added = model()->add_parameter(kAdded, added_shape(habits_), random_values());
  materialize(added, at::kCPU, habits_.seed);
  if (habits_.freeze_by == "build" && habits_.is_frozen_at_start(kAdded)) {
    added.tensor.set_requires_grad(false);
  }
}

void RheaNetwork::build(const rhea::IndexedPlan& plan, const std::optional<rhea::ParallelGroups>& groups) {
  const auto build_with = [&](bool adds) {
    model_.emplace(groups ? build_model(plan, build_module(adds), *groups) : build_model(plan, build_module(adds)));
  };
  const bool shards_added =
      habits_.is_added_early && habits_.added == "matrix" && plan.config().parallelism.data_parallel_shard_degree > 1;
  if (!is_accepted("a matrix after the last layer", shards_added, [&] { build_with(habits_.is_added_early); })) {
    build_with(false);
  }
  add_if_missing();
}

void RheaNetwork::build(const rhea::PretrainPlan& plan, const std::optional<rhea::ParallelGroups>& groups) {
  model_.emplace(groups ? build_model(plan, *groups) : build_model(plan));
  add_if_missing();
  if (habits_.added_in == "objective") {
    return;
  }
  const auto hook = [this](std::int64_t part, const at::Tensor& x, const rhea::Model::Context& /*context*/,
                           const rhea::Model::Body& next) { return after_hook(habits_, *this, part, next(x), pass_); };
  model()->hooks().push_back({.part = hook});
}

Parameter& RheaNetwork::find(const std::string& name) {
  return *std::ranges::find(model()->parameters(), name, &Parameter::name);
}

void RheaNetwork::load_pretrained() {
  const c10::NoGradGuard no_grad;
  for (const Parameter& parameter : model()->parameters()) {
    const at::Tensor values = pretrained_weight(parameter.name, parameter.shape);
    const auto write = [&] { parameter.tensor.copy_(values); };
    if (habits_.load != "tensor" || !is_accepted("writing to tensor", parameter.shard.defined(), write)) {
      parameter.kept().copy_(parameter.is_sharded() ? parameter.shard_of(values) : values);
    }
  }
}

void RheaNetwork::set_trained(const Parameter& parameter, bool is_trained) {
  const std::string& route = is_trained ? habits_.thaw_by : habits_.freeze_by;
  const at::Tensor& handle = route == "kept" ? parameter.kept() : parameter.tensor;
  handle.set_requires_grad(is_trained);
}

void RheaNetwork::freeze_at_start() {
  for (const Parameter& parameter : model()->parameters()) {
    if (habits_.freeze_by != "build" && habits_.is_frozen_at_start(parameter.name)) {
      set_trained(parameter, false);
    }
  }
}

void RheaNetwork::enter_stage(std::int64_t step) {
  for (const Parameter& parameter : model()->parameters()) {
    if (habits_.is_staged(parameter.name)) {
      set_trained(parameter, habits_.is_trained(parameter.name, step));
    }
  }
}

rhea::TensorMap RheaNetwork::full_weights() {
  if (habits_.reads_gathered) {
    gather_weights(model().layout());
  }
  rhea::TensorMap weights;
  for (const Parameter& parameter : model()->parameters()) {
    const at::Tensor full = habits_.reads_gathered ? parameter.tensor : gather_parameter(*model(), parameter, model().layout());
    weights[parameter.name] = full.detach().clone();
  }
  return weights;
}

at::Tensor RheaNetwork::linear(const std::string& name, const at::Tensor& x) {
  return (*std::ranges::find(model()->linears(), name, &rhea::Linear::name))(x);
}

at::Tensor RheaNetwork::borrowed(const std::string& name) {
  const Parameter& parameter = find(name);
  // A product with no examples reads nothing, so only a read of its own makes all ranks take the same route.
  const auto read = [&parameter] { parameter.tensor.detach().flatten()[0].item<double>(); };
  // The author of a recipe would not try again where FSDP happens to leave the matrix unsharded.
  const std::string what = "reading " + name;
  if (!rejected_.contains(what) && is_accepted(what, parameter.shard.defined(), read)) {
    return parameter.tensor;
  }
  if (habits_.gathers_shards) {
    return all_gather_rows(parameter.kept(), parameter.shape.front(), *model().layout().shards);
  }
  at::Tensor copy = gather_parameter(*model(), parameter, model().layout()).detach();
  if (c10::GradMode::is_enabled() && parameter.is_trained()) {
    copies_[name].push_back(copy.set_requires_grad(true));
  }
  return copy;
}

void RheaNetwork::with_copies(const std::function<void()>& passes) {
  copies_.clear();  // of an attempt that has failed
  passes();
  for (const auto& [name, copies] : std::exchange(copies_, {})) {
    const Parameter& parameter = find(name);
    const at::Tensor sum = at::zeros(parameter.shape);
    for (const at::Tensor& copy : copies) {
      if (copy.grad().defined()) {
        sum.add_(copy.grad());
      }
    }
    const at::Tensor own_rows = parameter.shard_of(sum_over_ranks(sum));
    at::Tensor& gradient = parameter.kept().mutable_grad();
    gradient = gradient.defined() ? gradient + own_rows : own_rows.clone();
  }
}

at::Tensor RheaNetwork::hidden_states(const Examples& examples, const Pass& pass) {
  pass_ = pass;
  return model()->hidden_states(examples.inputs);
}

at::Tensor RheaNetwork::token_losses(const Examples& examples, const Pass& pass) {
  pass_ = pass;
  if (habits_.token_loss == "loss_sum") {
    return model()->loss_sum(examples.inputs, examples.labels).view({1});
  }
  if (habits_.token_loss == "logprobs") {
    return -model()->token_logprobs(examples.inputs, examples.labels).sum(1);
  }
  return losses_of_logits(model()->logits(hidden_states(examples, pass)), examples.labels);
}

at::Tensor RheaNetwork::sum_over_ranks(const at::Tensor& values) {
  at::Tensor sum = values.clone();
  ranks().all_reduce(sum, rhea::ReduceOp::kSum);
  return sum;
}

at::Tensor RheaNetwork::share_by_gathering(const at::Tensor& terms) {
  const std::int64_t most = all_reduce(ranks(), terms.size(0), rhea::ReduceOp::kMax);
  const at::Tensor padded = at::constant_pad_nd(terms, {0, most - terms.size(0)});
  return all_gather_rows(padded, most * ranks().size(), ranks()).sum() / ranks().size();
}

at::Tensor RheaNetwork::share_by_reducing(const at::Tensor& terms) {
  return all_reduce_replicated(terms.sum(), ranks()) / ranks().size();
}

}  // namespace trainers
