#include "rhea/models/blocks/router_statistics.h"

#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

namespace rhea {

namespace {

at::Tensor without_padding(const at::Tensor& is_target) {
  return is_target.flip(1).cumsum(1, at::kLong).flip(1).gt(0);
}

}  // namespace

void RouterStatistics::record(std::int64_t router, const at::Tensor& probabilities, const at::Tensor& chosen,
                              const MoeSplit& split) {
  if (!is_target_.defined() || is_target_.numel() == 0 || split.tensor_rank > 0) {
    return;
  }
  const c10::NoGradGuard no_grad;
  const auto own_mask = [&](const at::Tensor& of_microbatch) {
    const at::Tensor own = split.own_tokens(of_microbatch.to(at::kFloat));
    return own.sizes() == chosen.sizes().slice(0, 2) ? own : own.new_ones(chosen.sizes().slice(0, 2));
  };
  const at::Tensor mask = own_mask(is_target_);
  at::Tensor choices = MoeSplit::count_choices(chosen, mask, experts_);
  const at::Tensor targets = choices.sum(0, false, at::kDouble);
  split.sum_over_ranks(choices);
  const at::Tensor fractions = choices / (choices.sum(1, true) / top_k_).clamp_min(1);
  const at::Tensor loss = (fractions * (probabilities * mask.unsqueeze(-1)).sum(1)).sum(at::kDouble) * experts_;
  const at::Tensor tokens =
      biases_.empty()
          ? targets
          : MoeSplit::count_choices(chosen, own_mask(without_padding(is_target_)), experts_).sum(0, false, at::kDouble);
  if (!sums_.defined()) {
    sums_ = at::zeros({routers_, columns()}, probabilities.options().dtype(at::kDouble));
  }
  sums_[router].add_(at::cat({targets, loss.unsqueeze(0), tokens}));
}

at::Tensor RouterStatistics::take_sums() {
  const at::Tensor sums = std::exchange(sums_, at::Tensor());
  return sums.defined() ? sums.cpu() : at::zeros({routers_, columns()}, at::kDouble);
}

void RouterStatistics::set_bias_gradients(const at::Tensor& sums) const {
  constexpr double kMagnitude = 0x1p-40;
  if (biases_.empty()) {
    return;
  }
  const at::Tensor counts = sums.narrow(1, experts_ + 1, experts_);
  const at::Tensor signs = ((counts * experts_) - counts.sum(1, /*keepdim=*/true)).sign();
  const at::Tensor gradients = ops::to_device((signs * kMagnitude).to(at::kFloat), biases_.front()->tensor.device());
  for (std::int64_t router = 0; router < routers_; ++router) {
    if (const Parameter& bias = *biases_.at(router); bias.is_trained()) {
      bias.kept().mutable_grad() = gradients[router].clone();
    }
  }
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
