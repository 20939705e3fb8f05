#include "rhea/models/blocks/router_statistics.h"

#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

namespace rhea {

void RouterStatistics::record(std::int64_t router, const at::Tensor& probabilities, const at::Tensor& chosen) {
  if (!is_target_.defined() || is_target_.numel() == 0) {
    return;
  }
  const c10::NoGradGuard no_grad;
  const bool has_own_tokens = is_target_.sizes() == chosen.sizes().slice(0, 2);
  const at::Tensor counted = has_own_tokens ? is_target_ : is_target_.new_ones(chosen.sizes().slice(0, 2));
  const at::Tensor mask = counted.to(at::kFloat).unsqueeze(-1);
  const at::Tensor choices = (at::zeros_like(probabilities).scatter_(-1, chosen, 1) * mask).sum(1);
  const at::Tensor loss = (choices * (probabilities * mask).sum(1) / mask.sum(1).clamp_min(1)).sum() * experts_;
  if (!sums_.defined()) {
    sums_ = at::zeros({routers_, experts_ + 1}, probabilities.options().dtype(at::kDouble));
  }
  sums_[router].add_(at::cat({choices.sum(0), loss.unsqueeze(0)}));
}

at::Tensor RouterStatistics::take_sums() {
  const at::Tensor sums = std::exchange(sums_, at::Tensor());
  return sums.defined() ? sums.cpu() : at::zeros({routers_, experts_ + 1}, at::kDouble);
}

std::vector<std::pair<std::string, double>> RouterStatistics::summarize(const at::Tensor& sums) {
  const at::Tensor counts = sums.narrow(1, 0, experts_);
  const at::Tensor choices = counts.sum(1, /*keepdim=*/true).clamp_min(1);
  const at::Tensor loads = counts * experts_ / choices;
  const at::Tensor losses = sums.narrow(1, experts_, 1) * top_k_ / choices;
  watch_for_collapse(counts / choices);
  return {{"balance_loss", losses.mean().item<double>()},
          {"max_load", loads.max().item<double>()},
          {"min_load", loads.min().item<double>()}};
}

void RouterStatistics::watch_for_collapse(const at::Tensor& fractions) {
  constexpr double kNearlyAll = 0.95;
  constexpr std::int64_t kSteps = 20;
  const at::Tensor of_busiest = std::get<0>(fractions.topk(top_k_, 1)).sum(1);
  const bool is_collapsed = experts_ >= 2 * top_k_ && of_busiest.max().item<double>() >= kNearlyAll;
  collapsed_steps_ = is_collapsed ? collapsed_steps_ + 1 : 0;
  if (collapsed_steps_ == kSteps && !std::exchange(has_warned_, true) && log_rank() == 0) {
    warn_about("training",
               "a router has collapsed: for {} steps, expert layer {} has sent {:.0f} % of its tokens to {} of its {} experts. "
               "Lower optimizer.lr, or lengthen lr_scheduler.warmup_steps",
               kSteps, of_busiest.argmax().item<std::int64_t>(), 100 * of_busiest.max().item<double>(), top_k_, experts_);
  }
}

RouterRecording::RouterRecording(RouterStatistics* statistics, const at::Tensor& labels) : statistics_(statistics) {
  constexpr std::int64_t kIgnored = -100;
  if (statistics_ != nullptr) {
    statistics_->is_target_ = labels.ne(kIgnored);
  }
}

RouterRecording::~RouterRecording() {
  if (statistics_ != nullptr) {
    statistics_->is_target_.reset();
  }
}

}  // namespace rhea
