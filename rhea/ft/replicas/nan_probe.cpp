// How replicas run the probes of a NanSearch.

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/replicas/nan_search.h"
#include "rhea/ft/replicas/replicas.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"

#include <ATen/ops/zeros.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// Gradients that overflow float16 only lower the loss scale.
bool is_finite_step(const StepTotals& totals, const MixedPrecision& precision) {
  const bool has_usable_gradients = precision.state() || std::isfinite(totals.gradient_norm);
  return totals.valid_labels == 0 || (totals.diverged_rank < 0 && has_usable_gradients);
}

}  // namespace

// A DiLoCo replica trains alone, so it meets its NaN before it sends anything.
bool Replicas::starts_nan_search(const StepTotals& totals) {
  if (workers_ == 1 || state_.outer_optimizer != nullptr || nan_search_->accepts_step(is_finite_step(totals, state_.precision))) {
    return false;
  }
  agreed_ = Wish::kNothing;  // a new quorum would start the search again
  if (!source_) {
    log_warning("step {} is not finite; checking whether one replica is the cause", state_.progress.step + 1);
  }
  return true;
}

void Replicas::probe_for_nan(std::span<const Microbatch> microbatches, const std::function<void()>& warn_of_loss) {
  at::Tensor flags = at::zeros({workers_}, at::kLong);
  const std::span has_failed(flags.data_ptr<std::int64_t>(), static_cast<std::size_t>(workers_));
  if (!source_) {
    mesh_.alone([&] { has_failed[number_] = is_finite_step(functions_.add_up(microbatches), state_.precision) ? 0 : 1; });
  }
  const auto exchange = [&] {
    layout_.ranks->barrier();
    layout_.ranks->all_reduce(flags, ReduceOp::kMax);
  };
  if (!all_say(try_with_quorum(exchange, warn_of_loss))) {
    break_off();
    return;
  }
  const std::vector<std::int64_t> faulty = nan_search_->end_probe(has_failed);
  if (!source_ && std::ranges::count(faulty, number_) > 0) {
    fail_usage("step {}: this replica computes NaN or infinity where another one does not, so it is evicted. Check its hardware",
               state_.progress.step + 1);
  }
}

}  // namespace rhea
