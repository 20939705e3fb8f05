#include "rhea/parallel/step_gradients.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/pipeline.h"

#include <ATen/ops/empty.h>

#include <span>

namespace rhea {
namespace {

bool is_summed_in_backward(const Parameter& parameter, const Layout& layout) {
  return layout.exchange && layout.exchange->sums(parameter);
}

GradientUse own_use(const Parameter& parameter, const Layout& layout) {
  if (is_summed_in_backward(parameter, layout)) {
    return layout.exchange->use_of(parameter);
  }
  return parameter.tensor.grad().defined() ? GradientUse::kUsed : GradientUse::kUnused;
}

// Only the host knows which tensors exist, so a GPU is not waited for.
std::vector<GradientUse> uses_on_any_rank(const std::vector<Parameter*>& parameters, const Layout& layout) {
  at::Tensor codes = at::empty({std::ssize(parameters)}, at::kLong);
  const std::span values(codes.data_ptr<std::int64_t>(), parameters.size());
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    values[i] = static_cast<std::int64_t>(own_use(*parameters[i], layout));
  }
  layout.ranks->all_reduce(codes, ReduceOp::kMax);
  std::vector<GradientUse> uses;
  for (const std::int64_t value : values) {
    uses.push_back(static_cast<GradientUse>(value));
  }
  return uses;
}

}  // namespace

void complete_gradients(Model& model, const Layout& layout) {
  if (layout.ranks->size() == 1 && !layout.exchange) {
    return;
  }
  if (layout.pipeline) {
    layout.pipeline->sum_tied_gradients();
  }
  std::vector<Parameter*> trained;
  for (Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      trained.push_back(&parameter);
    }
  }
  const std::vector<GradientUse> uses = uses_on_any_rank(trained, layout);
  std::vector<at::Tensor> others;
  for (std::size_t i = 0; i < trained.size(); ++i) {
    if (uses[i] == GradientUse::kUnused) {
      trained[i]->kept().mutable_grad().reset();
    } else if (!is_summed_in_backward(*trained[i], layout)) {
      others.push_back(gradient_or_zeros(trained[i]->tensor));
    } else if (uses[i] == GradientUse::kLate) {
      layout.exchange->add_late_gradient(*trained[i]);
    }
  }
  if (layout.exchange) {
    layout.exchange->forget_uses();
  }
  all_reduce_sum(*layout.ranks, others);
}

void require_reduced_gradients(const Model& model) {
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.has_master_shard() && !parameter.tensor.is_same(parameter.shard) && parameter.tensor.grad().defined()) {
      fail_usage(
          "{} has a gradient from a backward pass outside compute_gradients(), which FSDP has not reduced. Add that loss to the "
          "objective, or run the pass before compute_gradients(), which discards its gradients",
          parameter.name);
    }
  }
}

}  // namespace rhea
