#include "rhea/ft/replicas/undecided_step.h"

#include "rhea/core/log.h"
#include "rhea/distributed/process_group.h"
#include "rhea/train/gradients.h"

#include <ATen/ops/full.h>
#include <ATen/ops/tensor.h>

#include <cmath>
#include <limits>

namespace rhea {
namespace {

at::Tensor totals_as_tensor(const StepTotals& totals) {
  return at::tensor({totals.loss, totals.max_loss, totals.gradient_norm, static_cast<double>(totals.valid_labels),
                     static_cast<double>(totals.tokens)},
                    at::kDouble);
}

void set_totals(StepTotals& totals, const at::Tensor& values) {
  totals.loss = values[0].item<double>();
  totals.max_loss = values[1].item<double>();
  totals.gradient_norm = values[2].item<double>();
  totals.valid_labels = values[3].item<std::int64_t>();
  totals.tokens = values[4].item<std::int64_t>();
}

// A broadcast from all ranks whose `held` is defined, which have equal values.
at::Tensor from_holders(ProcessGroup& replicas, const at::Tensor& held, const at::Tensor& like) {
  const at::ScalarType dtype = c10::promoteTypes(like.scalar_type(), at::kFloat);
  at::Tensor values = at::full(like.sizes(), -std::numeric_limits<double>::infinity(), like.options().dtype(dtype));
  if (held.defined()) {
    values.copy_(held);
  }
  replicas.all_reduce(values, ReduceOp::kMax);
  return values;
}

}  // namespace

void UndecidedStep::keep(std::int64_t step, const Model& model, const StepTotals& totals) {
  forget();
  if (!std::isfinite(totals.loss) || !std::isfinite(totals.gradient_norm)) {
    return;
  }
  kept_ballot_ = ballot_;
  kept_step_ = step;
  totals_ = totals_as_tensor(totals);
  for (const NamedTensor& parameter : trained_parameters(model)) {
    const at::Tensor& gradient = parameter.tensor.grad();
    gradients_.push_back(gradient.defined() ? gradient.to(at::kCPU, /*non_blocking=*/false, /*copy=*/true) : at::full({}, 0.0));
  }
}

void UndecidedStep::forget() {
  is_offered_ = false;
  kept_ballot_ = kNone;
  gradients_.clear();
}

// The sides of a partition without a majority may have equal ballots, so the replica's place breaks ties.
void UndecidedStep::poll(ProcessGroup& quorum, std::int64_t step, std::int64_t place) {
  const bool holds_step = kept_ballot_ != kNone && step == kept_step_;
  const std::int64_t offer = holds_step ? (kept_ballot_ * quorum.size()) + place : kNone;
  at::Tensor latest = at::tensor({ballot_, offer}, at::kLong);
  quorum.all_reduce(latest, ReduceOp::kMax);
  ballot_ = latest[0].item<std::int64_t>() + 1;
  is_offered_ = latest[1].item<std::int64_t>() != kNone;
  is_holder_ = latest[1].item<std::int64_t>() == offer;
}

void UndecidedStep::adopt(ProcessGroup& replicas, const Model& model, StepTotals& totals) const {
  if (!is_offered_) {
    return;
  }
  log_info("keeping the gradients of the earlier attempt, which a lost replica may have committed");
  const std::vector<NamedTensor> parameters = trained_parameters(model);
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    if (const at::Tensor& gradient = parameters[i].tensor.grad(); gradient.defined()) {
      gradient.copy_(from_holders(replicas, is_holder_ ? gradients_[i] : at::Tensor(), gradient));
    }
  }
  const at::Tensor adopted = from_holders(replicas, is_holder_ ? totals_ : at::Tensor(), totals_as_tensor(totals));
  if (adopted.isfinite().all().item<bool>()) {  // else a replica was lost, and the attempt is discarded
    set_totals(totals, adopted);
  }
}

}  // namespace rhea
