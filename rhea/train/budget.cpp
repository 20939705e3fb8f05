#include "rhea/train/budget.h"

#include "rhea/train/progress.h"
#include "rhea/train/run_length.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

template <class Number>
ReachedLimit limit_at(const char* key, Number value, std::string_view remark = {}) {
  return {.key = key, .text = fmt::format("{} = {}{}", key, value, remark)};
}

}  // namespace

bool should_continue_training(const Progress& progress, const Budget& budget) {
  return !progress.stopped && reason_to_stop(progress, budget).empty();
}

std::string reason_to_stop(const Progress& progress, const Budget& budget) {
  return reached_limit(progress, budget).text;
}

ReachedLimit reached_limit(const Progress& progress, const Budget& budget) {
  if (budget.steps > 0 && progress.step >= budget.steps) {
    return limit_at("training.steps", budget.steps);
  }
  if (budget.tokens > 0 && progress.tokens >= budget.tokens) {
    return limit_at("training.max_tokens", budget.tokens);
  }
  if (budget.seconds > 0) {
    if (has_last_step(progress, budget) ? progress.step >= progress.last_step : progress.seconds >= budget.seconds) {
      return limit_at("training.max_seconds", budget.seconds);
    }
    if (progress.seconds >= kOverrun * budget.seconds) {
      return limit_at("training.max_seconds", budget.seconds,
                      fmt::format(", and a tenth more: the machine has become slower, and the decay of the learning rate was "
                                  "cut short after step {} of {}",
                                  progress.step, progress.last_step));
    }
  }
  if (budget.flops > 0 && progress.flops >= budget.flops) {
    return limit_at("training.max_flops", budget.flops);
  }
  if (budget.target_loss > 0 && progress.loss <= budget.target_loss) {
    return limit_at("training.target_loss", budget.target_loss);
  }
  if (budget.finds_length && progress.found_last_step > 0 && progress.step >= progress.found_last_step) {
    return {.key = "dataset.epochs", .text = "the length that Rhea chose (eval.find_length)"};
  }
  if (progress.stopped_early) {
    return {.key = "eval.patience", .text = "eval.patience (the held-out score no longer improves)"};
  }
  return {};
}

bool has_last_step(const Progress& progress, const Budget& budget) {
  return progress.last_step > 0 && progress.last_step_for_seconds == budget.seconds;
}

double share_done(const Progress& progress, const Budget& budget) {
  double share = 0.0;
  const auto consider = [&share](double used, double limit) {
    if (limit > 0) {
      share = std::max(share, used / limit);
    }
  };
  consider(static_cast<double>(progress.step), static_cast<double>(budget.steps));
  consider(static_cast<double>(progress.step), static_cast<double>(progress.planned_steps));
  consider(static_cast<double>(progress.tokens), static_cast<double>(budget.tokens));
  consider(progress.seconds, budget.seconds);
  consider(progress.flops, budget.flops);
  return std::min(share, 1.0);
}

}  // namespace rhea
