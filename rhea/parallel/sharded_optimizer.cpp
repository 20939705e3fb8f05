#include "rhea/parallel/sharded_optimizer.h"

#include "rhea/core/error.h"
#include "rhea/core/row_range.h"
#include "rhea/models/model.h"
#include "rhea/parallel/collectives.h"
#include "rhea/parallel/expert_parallel.h"

#include <ATen/ops/empty.h>
#include <c10/util/accumulate.h>

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <utility>

namespace rhea {
namespace {

// Returns the update of some of the parameters.
GroupUpdate select_parameters(const GroupUpdate& update, std::span<const std::size_t> indices) {
  GroupUpdate selected;
  selected.state.resize(update.state.size());
  selected.step = update.step;
  selected.lr = update.lr;
  selected.weight_decay = update.weight_decay;
  for (const std::size_t i : indices) {
    selected.names.push_back(update.names[i]);
    selected.parameters.push_back(update.parameters[i]);
    selected.gradients.push_back(update.gradients[i]);
    for (std::size_t kind = 0; kind < update.state.size(); ++kind) {
      selected.state[kind].push_back(update.state[kind][i]);
    }
  }
  return selected;
}

// Applies another rule to full matrices. In each round, rank r owns the round's r-th matrix.
class FullMatrixRule final : public UpdateRule {
 public:
  FullMatrixRule(std::shared_ptr<const UpdateRule> rule, ShapeMap full_shapes, ProcessGroup& shards)
      : rule_(std::move(rule)), full_shapes_(std::move(full_shapes)), shards_(&shards) {}

  std::vector<std::string> state_names() const override { return rule_->state_names(); }
  bool is_shardable(std::string_view name) const override { return rule_->is_shardable(name); }
  bool is_per_parameter(std::string_view /*name*/) const override { return true; }

  void apply(const GroupUpdate& update) const override {
    std::vector<std::size_t> gathered, local;
    for (std::size_t i = 0; i < update.names.size(); ++i) {
      (full_shapes_.contains(std::string(update.names[i])) ? gathered : local).push_back(i);
    }
    if (!local.empty()) {
      rule_->apply(select_parameters(update, local));
    }
    // Matrices of one round should take equally long.
    std::ranges::stable_sort(gathered, std::greater(),
                             [&](std::size_t i) { return c10::multiply_integers(full_shape(update.names[i])); });
    const auto ranks = static_cast<std::size_t>(shards_->size());
    for (std::size_t first = 0; first < gathered.size(); first += ranks) {
      apply_round(select_parameters(update, std::span(gathered).subspan(first, std::min(ranks, gathered.size() - first))));
    }
  }

 private:
  using Tensors = std::vector<at::Tensor>;

  const std::vector<std::int64_t>& full_shape(std::string_view name) const { return full_shapes_.at(std::string(name)); }

  void apply_round(const GroupUpdate& round) const {
    const auto rank = static_cast<std::size_t>(shards_->rank());
    const bool is_owner = rank < round.names.size();
    const std::vector<std::int64_t> shape = is_owner ? full_shape(round.names[rank]) : std::vector<std::int64_t>{0};
    GroupUpdate full = select_parameters(round, {});
    full.parameters = {gather(round.parameters, shape)};
    full.gradients = {gather(round.gradients, shape)};
    for (std::size_t kind = 0; kind < round.state.size(); ++kind) {
      full.state[kind] = {gather(round.state[kind], shape)};
    }
    if (is_owner) {
      full.names = {round.names[rank]};
      rule_->apply(full);
    }
    scatter(full.parameters.front(), round.parameters);
    for (std::size_t kind = 0; kind < round.state.size(); ++kind) {
      scatter(full.state[kind].front(), round.state[kind]);
    }
  }

  // Sends own_shards[r] to rank r, and returns the full matrix that this rank owns.
  at::Tensor gather(const Tensors& own_shards, const std::vector<std::int64_t>& shape) const {
    const at::Tensor full = at::empty(shape, own_shards.front().options());
    shards_->all_to_all(split_by_rank(full), pad_to_ranks(own_shards)).wait();
    return full;
  }

  void scatter(const at::Tensor& full, const Tensors& own_shards) const {
    shards_->all_to_all(pad_to_ranks(own_shards), split_by_rank(full)).wait();
  }

  Tensors split_by_rank(const at::Tensor& full) const {
    Tensors parts;
    for (int rank = 0; rank < shards_->size(); ++rank) {
      const RowRange rows = rows_of_part(full.size(0), rank, shards_->size());
      parts.push_back(full.narrow(0, rows.first, rows.count));
    }
    return parts;
  }

  // The last round may have fewer matrices than there are ranks.
  Tensors pad_to_ranks(Tensors tensors) const {
    tensors.resize(static_cast<std::size_t>(shards_->size()), at::empty({0}, tensors.front().options()));
    return tensors;
  }

  std::shared_ptr<const UpdateRule> rule_;
  ShapeMap full_shapes_;  // of the parameters that are gathered
  ProcessGroup* shards_;
};

// Applies another rule to matrices that tensor parallelism has split: every rank updates the full matrix and keeps its slice.
class SlicedMatrixRule final : public UpdateRule {
 public:
  using Parameters = std::map<std::string, const Parameter*, std::less<>>;
  SlicedMatrixRule(std::shared_ptr<const UpdateRule> rule, Parameters sliced, ProcessGroup& ranks)
      : rule_(std::move(rule)), sliced_(std::move(sliced)), ranks_(&ranks) {}

  std::vector<std::string> state_names() const override { return rule_->state_names(); }
  bool is_shardable(std::string_view name) const override { return rule_->is_shardable(name); }
  bool is_per_parameter(std::string_view /*name*/) const override { return true; }

  void apply(const GroupUpdate& update) const override {
    std::vector<std::size_t> local;
    for (std::size_t i = 0; i < update.names.size(); ++i) {
      if (const auto found = sliced_.find(update.names[i]); found != sliced_.end()) {
        apply_to_full(select_parameters(update, {&i, 1}), *found->second);
      } else {
        local.push_back(i);
      }
    }
    if (!local.empty()) {
      rule_->apply(select_parameters(update, local));
    }
  }

 private:
  void apply_to_full(const GroupUpdate& own, const Parameter& parameter) const {
    const std::int64_t dim = parameter.placement.dim;
    const RowRange slice = parameter.placement.range(parameter.shape[dim]);
    const auto gather = [&](const std::vector<at::Tensor>& one) {
      return std::vector{all_gather_along(one[0], dim, parameter.shape[dim], *ranks_)};
    };
    GroupUpdate full = own;
    full.parameters = gather(own.parameters);
    full.gradients = gather(own.gradients);
    std::ranges::transform(own.state, full.state.begin(), gather);
    rule_->apply(full);
    own.parameters[0].copy_(full.parameters[0].narrow(dim, slice.first, slice.count));
    for (std::size_t kind = 0; kind < own.state.size(); ++kind) {
      own.state[kind][0].copy_(full.state[kind][0].narrow(dim, slice.first, slice.count));
    }
  }

  std::shared_ptr<const UpdateRule> rule_;
  Parameters sliced_;
  ProcessGroup* ranks_;
};

// Returns the group's sharded parameters that its rule cannot update shard by shard.
SlicedMatrixRule::Parameters parameters_to_gather(const ParameterGroup& group, const Model& model) {
  SlicedMatrixRule::Parameters found;
  for (const Parameter& parameter : model.parameters()) {
    const bool is_in_group = std::ranges::count(group.parameters, parameter.name, &NamedTensor::name) > 0;
    if (!is_in_group || !parameter.is_sharded() || group.rule->is_shardable(parameter.name)) {
      continue;
    }
    if (!group.rule->is_per_parameter(parameter.name)) {
      fail_usage(
          "the update of {} depends on other parameters, so FSDP, tensor or pipeline parallelism would change its result. Use "
          "DDP: parallelism.data_parallel_shard_degree=1",
          parameter.name);
    }
    if (is_expert_stack(parameter) && parameter.placement.size > 1) {
      fail_usage("the update of {} needs all experts at once, so it cannot be used with tensor or expert parallelism",
                 parameter.name);
    }
    found[parameter.name] = &parameter;
  }
  return found;
}

ops::ElementIndex element_index(const Parameter& parameter) {
  const std::vector<std::int64_t> offset = parameter.shard_offset();
  std::int64_t first = 0;
  for (std::size_t dim = 0; dim < offset.size(); ++dim) {
    first = (first * parameter.shape[dim]) + offset[dim];
  }
  return {.first = first, .row_stride = parameter.shape.back()};
}

void require_whole_blocks(const Parameter& parameter) {
  const Placement& placement = parameter.placement;
  const bool splits_rows = placement.size > 1 && placement.dim + 1 == std::ssize(parameter.shape);
  if (splits_rows && parameter.shape.back() % (placement.size * ops::kMomentBlock) != 0) {
    fail_usage(
        "optimizer.name=AdamW8bit keeps blocks of {} columns, which tensor parallelism would cut in {} ({} columns on {} ranks). "
        "Use AdamW, or FSDP",
        ops::kMomentBlock, parameter.name, parameter.shape.back(), placement.size);
  }
}

bool is_wrapped(const UpdateRule* rule) {
  return dynamic_cast<const FullMatrixRule*>(rule) != nullptr || dynamic_cast<const SlicedMatrixRule*>(rule) != nullptr;
}

}  // namespace

void shard_optimizer(Optimizer& optimizer, const Model& model, const Layout& layout) {
  if (!layout.is_sharded()) {
    return;
  }
  const TensorMap state = optimizer.state();
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_sharded()) {
      optimizer.place_shard(parameter.name, element_index(parameter));
    }
    if (parameter.is_sharded() && state.contains(parameter.name + ".exp_avg_scale")) {
      require_whole_blocks(parameter);
    }
  }
  optimizer.wrap_rules([&](const ParameterGroup& group) {
    std::shared_ptr<const UpdateRule> rule = group.rule;
    const SlicedMatrixRule::Parameters gathered = parameters_to_gather(group, model);
    if (gathered.empty() || is_wrapped(rule.get())) {
      return rule;
    }
    if (layout.tensor != nullptr) {
      rule = std::make_shared<SlicedMatrixRule>(rule, gathered, *layout.tensor);
    }
    if (layout.shards != nullptr) {
      ShapeMap shapes;
      for (const auto& [name, parameter] : gathered) {
        shapes[name] = parameter->local_shape();
      }
      rule = std::make_shared<FullMatrixRule>(rule, std::move(shapes), *layout.shards);
    }
    return rule;
  });
}

}  // namespace rhea
