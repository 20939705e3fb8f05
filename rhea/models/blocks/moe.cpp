// A dropless mixture of experts: each token goes to the top_k experts that a softmax router ranks highest.
//
// The load-balancing loss is per sequence, whereas transformers pools it over the microbatch and the layers. Its coefficient is
// 0.01 in pre-training. In SFT it is router_aux_loss_coef if config.json sets output_router_logits, and otherwise 0. DPO,
// distillation and GRPO apply none.
#include "rhea/models/blocks/block.h"
#include "rhea/models/blocks/router_statistics.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/bincount.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/zeros_like.h>

namespace rhea {
namespace {

// Returns rows[index], which backward gathers again instead of keeping it.
ops::Recomputable gather_tokens(const ops::Recomputable& x, const at::Tensor& index) {
  const std::function<at::Tensor()> all = x.recompute ? x.recompute : [kept = x.tensor.detach()] { return kept; };
  return {x.tensor.flatten(0, 1).index_select(0, index), [all, index] { return all().flatten(0, 1).index_select(0, index); }};
}

// Adds the gradient of the load-balancing loss (Fedus et al. 2021) to that of the probabilities [batch, seq, experts].
//
// A sequence with n labels adds n coefficient sum_e f_e P_e to the loss sum, where f_e is how often a labeled token chooses
// expert e and P_e is its mean probability. No term spans sequences, so the gradient does not depend on how a step is split into
// microbatches and ranks.
at::Tensor with_load_balancing(const at::Tensor& probabilities, const at::Tensor& chosen, double coefficient,
                               const std::shared_ptr<AuxiliaryLoss>& loss) {
  const at::Tensor mask = loss->labeled.to(at::kFloat).unsqueeze(-1);
  const at::Tensor choices = at::zeros_like(probabilities).scatter_(-1, chosen, 1) * mask;
  const at::Tensor fractions = choices.sum(1, true) / mask.sum(1, true).clamp_min(1);
  auto backward = [=](at::TensorList grad) { return std::vector{grad[0] + fractions * mask * (loss->gradient * coefficient)}; };
  return ops::with_gradient("load_balancing", {probabilities}, {probabilities.detach()}, std::move(backward))[0];
}

class MoeBlock {
 public:
  explicit MoeBlock(const LayerBuilder& builder)
      : args_(&builder.args()),
        experts_(&builder.experts()),
        statistics_(&builder.router_statistics()),
        number_(statistics_->add_router()) {
    const std::int64_t experts = args_->moe.experts, dim = args_->dim, hidden = args_->hidden_dim_of(builder.kind());
    const auto stacked = [&](const char* name, std::int64_t out, std::int64_t in, Initializer init) {
      Parameter& parameter = builder.parameter(name, {experts, out, in}, init);
      parameter.active_fraction = static_cast<double>(args_->moe.top_k) / static_cast<double>(experts);
      return &parameter;
    };
    router_ = &builder.parameter("moe.router.weight", {experts, dim}, LayerBuilder::inner_init());
    experts_->w1 = stacked("moe.experts.w1.weight", hidden, dim, LayerBuilder::inner_init());
    experts_->w2 = stacked("moe.experts.w2.weight", dim, hidden, builder.residual_init());
    experts_->w3 = stacked("moe.experts.w3.weight", hidden, dim, builder.residual_init());
  }

  at::Tensor operator()(const ops::Recomputable& x, const Model::Context& context) const {
    const std::int64_t top_k = args_->moe.top_k;
    const auto [weights, chosen] = route(x, context);
    const at::Tensor order = chosen.flatten().argsort(/*stable=*/true, 0, /*descending=*/false);
    const at::Tensor counts =
        at::bincount(chosen.flatten().cpu(), {}, args_->moe.experts);  // on a GPU it synchronizes twice more
    const std::span<const std::int64_t> rows(counts.const_data_ptr<std::int64_t>(), counts.numel());
    const ops::Recomputable tokens = gather_tokens(x, order.div(top_k, "floor"));
    const at::Tensor sorted = experts_->dispatch ? experts_->dispatch(tokens, rows) : experts_->compute(tokens, rows);
    const at::Tensor inverse = at::empty_like(order).scatter_(0, order, at::arange(order.size(0), order.options()));
    const at::Tensor outputs = sorted.index_select(0, inverse).unflatten(0, chosen.sizes());
    return (outputs * weights.to(outputs.scalar_type()).unsqueeze(-1)).sum(2);
  }

 private:
  // Returns the weights and the indices of each token's experts, [batch, seq, top_k]. Of equal experts the first wins.
  [[nodiscard]] std::pair<at::Tensor, at::Tensor> route(const ops::Recomputable& x, const Model::Context& context) const {
    const MoeArgs& moe = args_->moe;
    ops::Weight router = router_->weight();
    router.int16_matmuls = false;  // rounding would change which experts are chosen
    at::Tensor probabilities = ops::linear(x, router).softmax(-1, at::kFloat);
    const at::Tensor chosen =
        probabilities.detach().argsort(/*stable=*/true, -1, /*descending=*/true).narrow(-1, 0, moe.top_k).contiguous();
    statistics_->record(number_, probabilities.detach(), chosen);
    if (context.auxiliary_loss && probabilities.requires_grad()) {
      const double coefficient = moe.balance_coefficient * static_cast<double>(moe.experts) / static_cast<double>(args_->layers);
      probabilities = with_load_balancing(probabilities, chosen, coefficient, context.auxiliary_loss);
    }
    const at::Tensor weights = probabilities.gather(-1, chosen);
    return {moe.normalize ? weights / weights.sum(-1, true) : weights, chosen};
  }

  const DecoderArgs* args_;
  Experts* experts_;
  RouterStatistics* statistics_;
  std::int64_t number_;  // of its router
  const Parameter* router_ = nullptr;
};

}  // namespace

DecoderBlock build_moe(const LayerBuilder& builder) {
  return MoeBlock(builder);
}

}  // namespace rhea
