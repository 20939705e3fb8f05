#include "rhea/train/step.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/model.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/optim/optimizer.h"
#include "rhea/optim/outlier_guard.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"

#include <ATen/ops/tensor.h>

#include <cmath>
#include <limits>
#include <string_view>

namespace rhea {
namespace {

constexpr const char* kAdvice =
    "No weight was changed and nothing was saved in this step. Lower optimizer.lr, lengthen lr_scheduler.warmup_steps or set "
    "training.max_norm, and resume from the last checkpoint.";

// Skips may not go on for ever: below this scale, what is left of a gradient in fp16 is nothing.
void require_useful_scale(const MixedPrecision& precision, std::int64_t step) {
  constexpr double kLeast = 1e-6;
  if (precision.state()->scale < kLeast) {
    fail(
        "step {}: the fp16 gradients overflow at every loss scale. Use training.mixed_precision_param=bfloat16 or float32, and "
        "resume from the last checkpoint.",
        step);
  }
}

std::string_view name_of(Update update) {
  switch (update) {
    case Update::kMade: return "made";
    case Update::kSkippedNoTargets: return "skipped: no token of this step is a target";
    case Update::kSkippedOverflow: return "skipped: the fp16 gradients overflowed, so the loss scale was lowered";
    case Update::kSkippedOutlier: return "skipped: the loss or the gradient norm is an outlier";
    case Update::kSkippedAsListed: return "skipped: dataset.skip_steps lists this step";
  }
  return "";
}

// Sums `sums` and takes the maxima of `maxima` in one all-reduce, in which each rank has a row of its own for the latter.
void all_reduce_together(ProcessGroup& ranks, std::vector<double>& sums, std::vector<double>& maxima) {
  std::vector<double> own = sums;
  own.resize(sums.size() + (ranks.size() * maxima.size()));
  std::ranges::copy(maxima, &own[sums.size() + (ranks.rank() * maxima.size())]);
  at::Tensor all = at::tensor(own, at::kDouble);
  ranks.all_reduce(all, ReduceOp::kSum);
  const at::Tensor largest = all.slice(0, std::ssize(sums)).view({ranks.size(), -1}).amax(0);
  std::copy_n(all.const_data_ptr<double>(), sums.size(), sums.begin());
  std::copy_n(largest.const_data_ptr<double>(), maxima.size(), maxima.begin());
}

}  // namespace

StepTotals compute_global_losses(const StepLosses& losses, const at::Tensor& gradient_norm, double seconds,
                                 const Layout& layout) {
  constexpr double kNone = -std::numeric_limits<double>::infinity();
  ProcessGroup& ranks = *layout.ranks;
  const at::Tensor norm = ops::with_host_copy(gradient_norm);  // arrives with the loss
  const auto loss_sum = losses.loss_sum.item<double>();
  const bool diverged = !std::isfinite(loss_sum);
  const double labels = losses.weighted_labels > 0 ? losses.weighted_labels : static_cast<double>(losses.valid_labels);
  const double mean = losses.valid_labels > 0 && !diverged ? loss_sum / labels : kNone;
  std::vector<double> sum = {loss_sum, static_cast<double>(losses.tokens)};
  std::ranges::transform(losses.metrics, std::back_inserter(sum), &NamedMetrics::value_type::second);
  std::vector<double> most = {mean, ops::on_host(norm).item<double>(), seconds, stop_requested() ? 1.0 : 0.0,
                              diverged ? ranks.rank() + 1.0 : 0.0};
  all_reduce_together(ranks, sum, most);
  NamedMetrics metrics = losses.metrics;
  for (std::size_t i = 0; i < metrics.size(); ++i) {
    metrics[i].second = sum[2 + i] / static_cast<double>(losses.global_valid_labels);
  }
  return {.loss = losses.global_valid_labels > 0 ? sum[0] / static_cast<double>(losses.global_valid_labels) : NAN,
          .max_loss = most[0],
          .gradient_norm = most[1],
          .valid_labels = losses.global_valid_labels,
          .tokens = static_cast<std::int64_t>(sum[1]),
          .diverged_rank = static_cast<std::int64_t>(most[4]) - 1,
          .seconds = most[2],
          .stop_requested = most[3] != 0,
          .metrics = std::move(metrics)};
}

bool stop_requested_anywhere(ProcessGroup& group) {
  return all_reduce(group, static_cast<std::int64_t>(stop_requested() ? 1 : 0), ReduceOp::kMax) != 0;
}

Update run_optimizer_step(Optimizer& optimizer, double lr, MixedPrecision& precision, OutlierGuard* guard,
                          const StepTotals& totals, const Progress& progress, std::string_view cause) {
  const std::int64_t step = progress.step + 1;
  if (totals.valid_labels == 0) {
    return Update::kSkippedNoTargets;
  }
  // No loss scale can help such a loss: it is what the weights give.
  if (totals.diverged_rank >= 0) {
    const char* range =
        precision.state() ? " If the activations overflow float16, set training.mixed_precision_param=float32." : "";
    fail("step {}: the loss of rank {} is {}. {}{}{}{}", step, totals.diverged_rank, totals.loss, kAdvice, range,
         cause.empty() ? "" : " ", cause);
  }
  if (precision.found_overflow()) {
    precision.update();
    require_useful_scale(precision, step);
    return Update::kSkippedOverflow;
  }
  if (!std::isfinite(totals.gradient_norm)) {
    fail("step {}: the gradient norm is {}. {}", step, totals.gradient_norm, kAdvice);
  }
  if (guard != nullptr && guard->is_outlier(totals.loss, totals.gradient_norm)) {
    precision.update();
    return Update::kSkippedOutlier;
  }
  optimizer.step(lr);
  precision.update();
  return Update::kMade;
}

void count_skipped(Progress& progress, Update update) {
  if (update != Update::kMade) {
    progress.skipped_steps += 1;
    warn_about("training", "step {}: update {} ({} skipped so far)", progress.step, name_of(update), progress.skipped_steps);
  }
}

void advance(Progress& progress, const StepTotals& totals, Update update, const Model& model, std::int64_t seq_len) {
  progress.step += 1;
  progress.schedule_step += 1;
  progress.tokens += totals.tokens;
  progress.flops += static_cast<double>(totals.tokens) * static_cast<double>(model.causal_flops_per_token(seq_len));
  progress.seconds = totals.seconds;
  progress.stopped = totals.stop_requested;
  count_skipped(progress, update);
}

}  // namespace rhea
