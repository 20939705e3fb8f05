#include "rhea/ft/replicas/undecided_step.h"

#include "rhea/core/log.h"
#include "rhea/distributed/process_group.h"
#include "rhea/ft/replicas/replica_mesh.h"
#include "rhea/train/gradients.h"

#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>

#include <cmath>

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

}  // namespace

void UndecidedStep::commit() {
  ++quorum_step_;
  ++ballot_;
  is_offered_ = false;
  kept_ = {};
}

void UndecidedStep::keep(const Model& model, const StepTotals& totals) {
  if (!std::isfinite(totals.loss) || !std::isfinite(totals.gradient_norm)) {
    return;
  }
  kept_ = {.ballot = ballot_, .after_step = quorum_step_, .totals = totals_as_tensor(totals)};
  for (const NamedTensor& parameter : named_parameters(model)) {  // a replica that heals does not know which are trained
    const at::Tensor& gradient = parameter.tensor.grad();
    kept_.gradients.push_back(gradient.defined() ? gradient.to(at::kCPU, /*non_blocking=*/false, /*copy=*/true) : at::zeros({}));
  }
}

// The sides of a partition without a majority may have equal ballots, so the replica's place breaks ties.
void UndecidedStep::poll(ProcessGroup& quorum, std::int64_t place) {
  const std::int64_t offer = kept_.after_step == quorum_step_ ? (kept_.ballot * quorum.size()) + place : kNone;
  at::Tensor latest = at::tensor({ballot_, offer, rejected_ballot_}, at::kLong);
  quorum.all_reduce(latest, ReduceOp::kMax);
  ballot_ = latest[0].item<std::int64_t>() + 1;
  const auto best_offer = latest[1].item<std::int64_t>();
  rejected_ballot_ = latest[2].item<std::int64_t>();
  is_offered_ = best_offer != kNone && best_offer / quorum.size() != rejected_ballot_;
  is_holder_ = best_offer == offer;
}

// Broadcasts as a sum, which is bucketed. Adding -0 changes no bit.
void UndecidedStep::adopt(ReplicaMesh& mesh, const Model& model, StepTotals& totals) const {
  log_info("step {}: keeping the gradients of the earlier attempt, which a lost replica may have committed", quorum_step_ + 1);
  ProcessGroup& same_shard = mesh.groups().replicas;
  bool sends = false;
  mesh.alone([&] { sends = is_holder_ && same_shard.rank() == 0; });
  const std::vector<NamedTensor> parameters = named_parameters(model);
  std::vector<at::Tensor> gradients;
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    if (const at::Tensor& gradient = parameters[i].tensor.grad(); gradient.defined()) {
      gradients.push_back(sends ? gradient.copy_(kept_.gradients[i]) : gradient.fill_(-0.0));
    }
  }
  all_reduce_sum(same_shard, gradients);
  at::Tensor adopted = sends ? kept_.totals.clone() : totals_as_tensor({});
  same_shard.all_reduce(adopted, ReduceOp::kSum);
  set_totals(totals, adopted);
}

}  // namespace rhea
