#include "rhea/train/validate.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"
#include "rhea/parallel/pipeline.h"
#include "rhea/train/microbatch.h"
#include "rhea/train/objectives/batch_loss.h"
#include "rhea/train/objectives/idle_rank.h"
#include "rhea/train/objectives/step_counts.h"
#include "rhea/train/step.h"

#include <c10/core/GradMode.h>
#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

namespace rhea {
namespace {

StepLosses evaluate_step(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                         const Objective& objective) {
  StepLosses losses = count_step(objective, microbatches, model.device());
  losses.loss_sum = losses.loss_sum.to(at::kDouble);
  // Ranks run a sharded model together, also those whose own microbatch has no items.
  const std::vector<const Microbatch*> needed = count_globally(objective, microbatches, *layout.ranks).needed;
  const auto forward = [&](int i, bool has_loss) {
    const auto evaluate = [&] { return objective.evaluate(model, *needed[i]); };
    const auto sums = objective.normalizer(*needed[i]) == 0 ? evaluate_idly(objective, layout, evaluate) : evaluate();
    if (sums && has_loss) {
      losses.loss_sum += sums->loss;
      add_metrics(losses.metrics, *sums);
    }
    return sums ? sums->loss : at::Tensor();
  };
  const auto count = static_cast<int>(needed.size());
  if (layout.pipeline) {
    layout.pipeline->run(count, forward);
  }
  for (int i = 0; i < count && !layout.pipeline; ++i) {
    run_without_gradients(layout, [&] { forward(i, /*has_loss=*/true); });
  }
  report_once(losses, layout);
  return losses;
}

// Returns the name of a file or folder without its path and suffix, with a number if an earlier dataset has it.
std::string unused_name_of(const std::string& path, const NamedMetrics& earlier) {
  const std::string stem = std::filesystem::path(path.substr(0, path.find_last_not_of('/') + 1)).stem();
  std::string name = stem;
  for (int number = 2; std::ranges::count(earlier, name, &NamedMetrics::value_type::first) > 0; ++number) {
    name = fmt::format("{}-{}", stem, number);
  }
  return name;
}

}  // namespace

std::optional<ValidationResult> validate_each(Model& model, const DataLoader& loader, std::int64_t max_steps,
                                              const Layout& layout, at::Device device, const Objective& objective) {
  ValidationResult all{.metrics = zero_metrics(objective)};
  for (const auto& corpus : loader.corpora()) {
    DataLoader own(corpus, loader.options());
    const std::optional<ValidationResult> result = validate(model, own, max_steps, layout, device, objective);
    if (!result) {
      return std::nullopt;
    }
    all.targets += result->targets;
    const double weight = static_cast<double>(result->targets) / static_cast<double>(all.targets);
    all.loss += weight * (result->loss - all.loss);
    for (std::size_t i = 0; i < all.metrics.size(); ++i) {
      all.metrics[i].second += weight * (result->metrics[i].second - all.metrics[i].second);
    }
    all.tokens += result->tokens;
    all.seconds += result->seconds;
    all.loss_by_dataset.emplace_back(unused_name_of(corpus->name(), all.loss_by_dataset), result->loss);
  }
  return all;
}

std::int64_t validation_steps(DataLoader& loader, std::int64_t max_steps) {
  loader.rewind();
  const std::int64_t all = loader.steps_left().value_or(std::max<std::int64_t>(max_steps, 0));
  return max_steps < 0 ? all : std::min(all, max_steps);
}

std::optional<ValidationResult> validate(Model& model, DataLoader& loader, std::int64_t max_steps, const Layout& layout,
                                         at::Device device, const Objective& objective,
                                         const std::function<void(double)>& on_progress) {
  const c10::NoGradGuard no_grad;
  ProcessGroup& ranks = *layout.ranks;
  const auto start = std::chrono::steady_clock::now();
  double loss_sum = 0.0;
  std::int64_t targets = 0, tokens = 0;
  NamedMetrics metrics = zero_metrics(objective);
  release_weights(layout);
  const auto leave =
      c10::make_scope_exit([&model, was_validating = model.is_validating()] { model.set_validating(was_validating); });
  model.set_validating(true);
  BatchLoss* batch_loss = batch_loss_of(objective);
  const BatchLoss::Pass pass(batch_loss, layout, /*seed=*/0);
  const std::int64_t steps = std::max<std::int64_t>(1, validation_steps(loader, max_steps));
  for (std::int64_t step = 0; max_steps < 0 || step < max_steps; ++step) {
    if (on_progress) {
      on_progress(static_cast<double>(std::min(step, steps)) / static_cast<double>(steps));
    }
    if (stop_requested_anywhere(ranks)) {
      return std::nullopt;
    }
    const auto batches = loader.next_step();
    if (!batches) {
      break;
    }
    const StepLosses losses = evaluate_step(model, to_microbatches(*batches, device), layout, objective);
    loss_sum += losses.loss_sum.item<double>();
    targets += losses.valid_labels;
    tokens += losses.computed_tokens;
    for (std::size_t i = 0; i < metrics.size(); ++i) {
      metrics[i].second += losses.metrics[i].second;
    }
  }
  ValidationResult result;
  result.targets = all_reduce(ranks, targets, ReduceOp::kSum);
  if (result.targets == 0) {
    fail("validation: the validation set has no targets; use a larger validation.share or another validation.path");
  }
  if (batch_loss != nullptr) {
    loss_sum = batch_loss->score_groups(metrics);
  }
  result.loss = all_reduce(ranks, loss_sum, ReduceOp::kSum) / static_cast<double>(result.targets);
  result.metrics = mean_metrics(metrics, result.targets, ranks);
  result.tokens = all_reduce(ranks, tokens, ReduceOp::kSum);
  result.seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  return result;
}

}  // namespace rhea
