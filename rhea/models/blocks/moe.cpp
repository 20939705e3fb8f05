// A dropless mixture of experts: each token goes to the top_k experts that its router ranks highest.
//
// The load-balancing loss is per sequence, whereas transformers pools it over the microbatch and the layers. Its coefficient is
// 0.01 in pre-training. In SFT it is router_aux_loss_coef if config.json sets output_router_logits, and otherwise 0. DPO,
// distillation and GRPO apply none. A model with a choice bias pre-trains without that loss: see router_statistics.h.
#include "rhea/models/blocks/block.h"
#include "rhea/models/blocks/expert_mlps.h"
#include "rhea/models/blocks/router_statistics.h"
#include "rhea/models/moe_split.h"
#include "rhea/ops/norm.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/bincount.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/full_like.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <numeric>

namespace rhea {
namespace {

// Returns function(x), which backward computes again instead of keeping it.
ops::Recomputable recomputed(const ops::Recomputable& x, const std::function<at::Tensor(const at::Tensor&)>& function) {
  const std::function<at::Tensor()> input = x.recompute ? x.recompute : [kept = x.tensor.detach()] { return kept; };
  return {function(x.tensor), [input, function] { return function(input()); }};
}

ops::Recomputable gather_tokens(const ops::Recomputable& x, const at::Tensor& index) {
  return recomputed(x, [index](const at::Tensor& all) { return all.flatten(0, 1).index_select(0, index); });
}

ops::Recomputable widened(const ops::Recomputable& x) {
  const bool is_narrow = at::isReducedFloatingType(x.tensor.scalar_type());
  return is_narrow ? recomputed(x, [](const at::Tensor& values) { return values.to(at::kFloat); }) : x;
}

// Adds the gradient of the load-balancing loss (Fedus et al. 2021) to that of the probabilities [batch, seq, experts].
//
// A sequence with n labels adds n coefficient sum_e f_e P_e to the loss sum, where f_e is how often a labeled token chooses
// expert e and P_e is its mean probability. No term spans sequences, so the gradient does not depend on how a step is split into
// microbatches and ranks.
at::Tensor with_load_balancing(const at::Tensor& probabilities, const at::Tensor& chosen, double coefficient,
                               const std::shared_ptr<AuxiliaryLoss>& loss, const MoeSplit& split) {
  const at::Tensor mask = split.own_tokens(loss->labeled.to(at::kFloat));
  at::Tensor choices = MoeSplit::count_choices(chosen, mask, probabilities.size(-1));
  split.sum_over_ranks(choices);
  const at::Tensor fractions = choices / (choices.sum(1, true) / chosen.size(-1)).clamp_min(1);
  const double factor = coefficient * split.context_ranks;  // the loss was divided among them, but they have different tokens
  auto backward = [=](at::TensorList grad) {
    return std::vector{grad[0] + (fractions.unsqueeze(1) * mask.unsqueeze(-1) * (loss->gradient * factor))};
  };
  return ops::with_gradient("load_balancing", {probabilities}, {probabilities.detach()}, std::move(backward))[0];
}

// Of equal values the first wins.
at::Tensor indices_of_highest(const at::Tensor& values, std::int64_t count) {
  return values.argsort(/*stable=*/true, -1, /*descending=*/true).narrow(-1, 0, count).contiguous();
}

at::Tensor without_other_groups(const at::Tensor& scores, const ExpertGroups& groups) {
  if (groups.chosen == groups.count) {
    return scores;
  }
  const at::Tensor grouped = scores.unflatten(-1, {groups.count, -1});
  const at::Tensor of_groups = std::get<0>(grouped.topk(groups.ranked_by, -1)).sum(-1);
  const at::Tensor offsets = at::full_like(of_groups, -std::numeric_limits<double>::infinity());
  return (grouped + offsets.scatter_(-1, indices_of_highest(of_groups, groups.chosen), 0).unsqueeze(-1)).flatten(-2);
}

at::Tensor router_logits(const MoeLinear& router, const ops::Recomputable& x) {
  const at::Tensor logits = ops::linear(x, router.parts.front()->weight(), {}, router.addition.get());
  // The bias is added in fp32, since rounding would change which experts are chosen.
  return router.biases.empty() ? logits : logits + router.biases.front()->tensor;
}

// Takes values [1, nodes, n] of a prefix tree to the batch's wanted tokens. The last layer may compute only their nodes.
at::Tensor as_in_batch(const at::Tensor& values, const Model::Context& context) {
  if (!context.node_of_token.defined()) {
    return values;
  }
  at::Tensor nodes = values[0];
  if (const std::int64_t all = context.positions.size(1); nodes.size(0) < all) {
    nodes = nodes.new_zeros({all, nodes.size(1)}).index_copy_(0, context.output_tokens, nodes);
  }
  return nodes.index_select(0, context.node_of_token.flatten()).unflatten(0, context.node_of_token.sizes());
}

class MoeBlock {
 public:
  explicit MoeBlock(const LayerBuilder& builder)
      : args_(&builder.args()),
        experts_(&builder.experts()),
        split_(&builder.moe_split()),
        statistics_(&builder.router_statistics()),
        number_(statistics_->add_router()) {
    const std::int64_t experts = args_->moe.experts, dim = args_->dim, hidden = args_->expert_dim_of(builder.kind());
    const auto stacked = [&](const char* name, std::int64_t out, std::int64_t in, Initializer init) {
      Parameter& parameter = builder.parameter(name, {experts, out, in}, init);
      parameter.active_fraction = static_cast<double>(args_->moe.top_k) / static_cast<double>(experts);
      return &parameter;
    };
    router_ = &builder.moe_linear(
        "moe.gate", {&builder.parameter("moe.router.weight", {experts, dim}, LayerBuilder::inner_init())}, args_->moe.has_biases);
    if (args_->moe.has_choice_bias) {
      choice_bias_ = &builder.parameter(std::string(kChoiceBias), {experts}, Initializer::zeros());
    }
    if (args_->moe.balances_by_bias) {
      statistics_->add_balancing_bias(*choice_bias_);
    }
    if (args_->moe.shared == SharedExpert::kOwnNorms) {
      expert_scales_ = &builder.parameter("moe.expert_scale.weight", {experts}, Initializer::ones());
    }
    experts_->w1 = stacked("moe.experts.w1.weight", hidden, dim, LayerBuilder::inner_init());
    experts_->w2 = stacked("moe.experts.w2.weight", dim, hidden, builder.residual_init());
    experts_->w3 = stacked("moe.experts.w3.weight", hidden, dim, builder.residual_init());
    gate_up_ = &builder.moe_linear("moe.experts.gate_up_proj", {experts_->w1, experts_->w3}, args_->moe.has_biases);
    down_ = &builder.moe_linear("moe.experts.down_proj", {experts_->w2}, args_->moe.has_biases);
  }

  at::Tensor operator()(const ops::Recomputable& x, const Model::Context& context) const { return run(x, x, context); }

  [[nodiscard]] at::Tensor run(const ops::Recomputable& x, const ops::Recomputable& of_router,
                               const Model::Context& context) const {
    const auto [weights, chosen] = route(of_router, context);
    if (experts_->before_run) {
      experts_->before_run(x.tensor, chosen);
    }
    if (!experts_->dispatch && split_->tensor_ranks == 1 && ops::has_routed_experts(x)) {
      return ops::routed_experts(x, local_experts(*gate_up_, *down_, args_->gate), chosen, weights.to(at::kFloat));
    }
    const at::Tensor outputs = outputs_of_choices(x, chosen);
    return (outputs * weights.to(outputs.scalar_type()).unsqueeze(-1)).sum(2);
  }

 private:
  // Returns [batch, seq, top_k, dim], with zeros for the experts of other tensor-parallel ranks.
  [[nodiscard]] at::Tensor outputs_of_choices(const ops::Recomputable& x, const at::Tensor& chosen) const {
    const at::Tensor order = chosen.flatten().argsort(/*stable=*/true, 0, /*descending=*/false);
    const at::Tensor counts =
        at::bincount(chosen.flatten().cpu(), {}, args_->moe.experts);  // on a GPU it synchronizes twice more
    const std::span<const std::int64_t> rows(counts.const_data_ptr<std::int64_t>(), counts.numel());
    const RowRange own = rows_of_part(args_->moe.experts, split_->tensor_rank, split_->tensor_ranks);
    const std::span own_rows = rows.subspan(own.first, own.count);
    const std::int64_t first = std::reduce(rows.begin(), rows.begin() + own.first);
    const std::int64_t count = std::reduce(own_rows.begin(), own_rows.end());
    at::Tensor sorted =
        run_own(gather_tokens(x, order.narrow(0, first, count).div(args_->moe.top_k, "floor")), own_rows, own.first);
    if (count < order.size(0)) {
      sorted = at::constant_pad_nd(sorted, {0, 0, first, order.size(0) - first - count});
    }
    const at::Tensor inverse = at::empty_like(order).scatter_(0, order, at::arange(order.size(0), order.options()));
    return sorted.index_select(0, inverse).unflatten(0, chosen.sizes());
  }

  [[nodiscard]] at::Tensor run_own(const ops::Recomputable& tokens, std::span<const std::int64_t> rows,
                                   std::int64_t first_expert) const {
    if (experts_->dispatch) {
      return experts_->dispatch(tokens, rows);
    }
    const ops::ExpertWeights local = local_experts(*gate_up_, *down_, args_->gate);
    std::vector<std::int64_t> counts(local.experts);  // frozen experts may be whole on every rank
    std::ranges::copy(rows, counts.begin() + (local.experts == std::ssize(rows) ? 0 : first_expert));
    return run_sorted(local, tokens, counts);
  }

  // Returns the weights and the indices of each token's experts, [batch, seq, top_k].
  [[nodiscard]] std::pair<at::Tensor, at::Tensor> route(const ops::Recomputable& x, const Model::Context& context) const {
    const MoeArgs& moe = args_->moe;
    // A step moves the choice bias by less than 16 bits resolve.
    const at::Tensor logits = router_logits(*router_, moe.has_choice_bias ? widened(x) : x);
    const bool is_softmax = moe.score == RouterScore::kSoftmax;
    at::Tensor scores = is_softmax ? logits.softmax(-1, at::kFloat) : logits.to(at::kFloat).sigmoid();
    const at::Tensor ranked = choice_bias_ != nullptr ? scores.detach() + choice_bias_->tensor.detach() : scores.detach();
    const at::Tensor chosen = indices_of_highest(without_other_groups(ranked, moe.groups), moe.top_k);
    const at::Tensor total = is_softmax ? at::Tensor() : scores.sum(-1, true);
    at::Tensor probabilities = is_softmax ? scores : scores / total;
    if (statistics_->is_recording()) {
      statistics_->record(number_, as_in_batch(probabilities.detach(), context), as_in_batch(chosen, context), *split_);
    }
    if (context.auxiliary_loss && moe.balance_coefficient > 0 && probabilities.requires_grad()) {
      const double coefficient = moe.balance_coefficient * static_cast<double>(moe.experts) / static_cast<double>(args_->layers);
      probabilities = with_load_balancing(probabilities, chosen, coefficient, context.auxiliary_loss, *split_);
      scores = is_softmax ? probabilities : probabilities * total;
    }
    return {weights_of(scores, chosen), chosen};
  }

  [[nodiscard]] at::Tensor weights_of(const at::Tensor& scores, const at::Tensor& chosen) const {
    const MoeArgs& moe = args_->moe;
    at::Tensor weights = scores.gather(-1, chosen);
    if (moe.normalize) {
      const at::Tensor sum = weights.sum(-1, true);
      weights = weights / (moe.normalize_eps > 0 ? sum + moe.normalize_eps : sum);
    }
    if (expert_scales_ != nullptr) {
      weights = weights * expert_scales_->tensor.expand_as(scores).gather(-1, chosen);
    }
    return moe.scale == 1 ? weights : weights * moe.scale;
  }

  const DecoderArgs* args_;
  Experts* experts_;
  const MoeSplit* split_;
  RouterStatistics* statistics_;
  std::int64_t number_;  // of its router
  const MoeLinear* router_ = nullptr;
  const MoeLinear* gate_up_ = nullptr;
  const MoeLinear* down_ = nullptr;
  const Parameter* choice_bias_ = nullptr;
  const Parameter* expert_scales_ = nullptr;
};

DecoderBlock build_with_gated_expert(const LayerBuilder& builder) {
  MoeBlock routed(builder);
  DecoderBlock shared = build_mlp(builder);
  Parameter& weight = builder.parameter("moe.shared.router.weight", {1, builder.args().dim}, LayerBuilder::inner_init());
  const MoeLinear& gate = builder.moe_linear("moe.shared.router", {&weight});
  return [routed, shared = std::move(shared), &gate](const ops::Recomputable& x, const Model::Context& context) {
    return routed(x, context) + (router_logits(gate, x).sigmoid() * shared(x, context));
  };
}

DecoderBlock build_with_plain_expert(const LayerBuilder& builder) {
  MoeBlock routed(builder);
  DecoderBlock shared = build_named_mlp(builder, "moe.shared", builder.args().moe.shared_dim);
  return [routed, shared = std::move(shared)](const ops::Recomputable& x, const Model::Context& context) {
    return routed(x, context) + shared(x, context);
  };
}

// The input is the residual stream itself.
class MoeWithOwnNorms {
 public:
  explicit MoeWithOwnNorms(const LayerBuilder& builder)
      : args_(&builder.args()),
        before_mlp_(builder.norm("ffn_norm", args_->dim)),
        mlp_(build_mlp(builder)),
        after_mlp_(builder.norm("moe.shared.norm_after", args_->dim)),
        router_scale_(&builder.parameter("moe.router_scale.weight", {args_->dim}, Initializer::ones())),
        before_experts_(builder.norm("moe.norm", args_->dim)),
        routed_(builder),
        after_experts_(builder.norm("moe.norm_after", args_->dim)) {}

  at::Tensor operator()(const ops::Recomputable& x, const Model::Context& context) const {
    const at::Tensor scale = router_scale_->tensor / std::sqrt(static_cast<double>(args_->dim));
    const at::Tensor routed = routed_.run(before_experts_(x.tensor), ops::rms_norm(x.tensor, scale, args_->norm_eps), context);
    return after_mlp_(mlp_(before_mlp_(x.tensor), context)).tensor + after_experts_(routed).tensor;
  }

 private:
  const DecoderArgs* args_;
  RmsNorm before_mlp_;
  DecoderBlock mlp_;
  RmsNorm after_mlp_;
  const Parameter* router_scale_;
  RmsNorm before_experts_;
  MoeBlock routed_;
  RmsNorm after_experts_;
};

}  // namespace

DecoderBlock build_moe(const LayerBuilder& builder) {
  switch (builder.args().moe.shared) {
    case SharedExpert::kGated: return build_with_gated_expert(builder);
    case SharedExpert::kOwnNorms: return MoeWithOwnNorms(builder);
    case SharedExpert::kPlain: return build_with_plain_expert(builder);
    default: return MoeBlock(builder);
  }
}

}  // namespace rhea
