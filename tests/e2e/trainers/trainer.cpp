#include "tests/e2e/trainers/trainer.h"

#include <rhea/recipe.h>

#include <algorithm>
#include <csignal>

namespace trainers {

using rhea::Microbatch;
using rhea::NamedTensor;

Trainer::Trainer(const Habits& habits, const rhea::TrainingPlan& plan, const rhea::DataLoaders& loaders, RheaNetwork& network,
                 Records& records, Kill kill)
    : habits_(habits), network_(network), model_(network.model()), records_(records), kill_(std::move(kill)) {
  if (habits.probe == "before" || habits.probe == "both") {
    probe(habits, network);
  }
  if (habits.load != "none" && !habits.loads_late) {
    network.load_pretrained();
  }
  network.freeze_at_start();
  start_run(plan, loaders);
  if (habits.loads_late && step() == 0) {
    network.load_pretrained();
  }
  if (habits.average != "none") {
    register_average();
  }
  if (habits.probe == "after" || habits.probe == "both") {
    records.number("probe", step(), probe(habits, network));
  }
}

void Trainer::start_run(const rhea::TrainingPlan& plan, const rhea::DataLoaders& loaders) {
  const auto parameters = habits_.optimizes_all ? named_parameters(*model_) : trained_parameters(*model_);
  optimizer_ = build_optimizer(plan.config().optimizer, parameters);
  run_.emplace(plan, loaders, model_, *optimizer_);
  run_->context().objective = objective(Pass(), "validation_");
  records_.number("first_step", step(), 0);
}

void Trainer::register_average() {
  for (const NamedTensor& weight : trained_parameters(*model_)) {
    average_.push_back({weight.name, weight.tensor.detach().clone()});
  }
  run_->register_state("average", average_);
}

void Trainer::reach(const std::string& point) {
  if (step() == kill_.step && (point == kill_.point || point == "end")) {
    records_.note("killed", point);
    std::raise(SIGKILL);
  }
}

Examples Trainer::fetch(const Microbatch& batch) {
  Examples examples = examples_of(habits_, batch);
  examples.noise = [this, &batch](const std::string& name) { return example_randn(*run_, batch, name, {kFeatures}); };
  return examples;
}

rhea::Objective Trainer::objective(const Pass& pass, const std::string& prefix_of_points) {
  rhea::Objective result{.metric_names = {kMetric}};
  if (habits_.filters) {
    result.normalizer = [this](const Microbatch& batch) { return fetch(batch).items.sum().item<std::int64_t>(); };
  }
  result.evaluate = [this, pass, prefix_of_points](rhea::Model& /*model*/, const Microbatch& batch) {
    reach(prefix_of_points + "forward");
    rhea::ObjectiveSums sums = evaluate(habits_, network_, fetch(batch), pass, targets_);
    if (sums.loss.requires_grad()) {
      sums.loss.register_hook([this, prefix_of_points](const at::Tensor& /*gradient*/) { reach(prefix_of_points + "backward"); });
    }
    return sums;
  };
  return result;
}

// As examples/recipes/sam.cpp does it.
void Trainer::compute_gradients_uphill(std::span<const Microbatch> microbatches) {
  const double scale = kSamRadius / (gradient_norm(*model_, model_.layout()).item<double>() + 1e-12);
  std::vector<std::pair<at::Tensor, at::Tensor>> moved;
  for (const NamedTensor& parameter : trained_parameters(*model_)) {
    if (parameter.tensor.grad().defined()) {
      const at::Tensor weight = parameter.tensor.detach();
      moved.emplace_back(weight, weight.clone());
      weight.add_(parameter.tensor.grad(), scale);
    }
  }
  network_.with_copies([&] { compute_gradients(*run_, microbatches, objective({.step = step()}, "second_")); });
  for (const auto& [weight, before] : moved) {
    weight.copy_(before);
  }
}

void Trainer::edit_gradients() {
  for (const NamedTensor& parameter : trained_parameters(*model_)) {
    if (parameter.tensor.grad().defined() && parameter.tensor.dim() > 1) {
      parameter.tensor.grad().mul_(0.5);
    }
  }
}

void Trainer::log_gradients(rhea::StepTotals& totals) {
  double norms = 0;
  double gradients = 0;
  for (const auto& [name, weight] : trained_parameters(*model_)) {
    norms += full_norm(*model_, model_.layout(), name, weight.grad());
    gradients += weight.grad().defined() ? 1 : 0;
  }
  totals.metrics.emplace_back("norms", norms);
  totals.metrics.emplace_back("gradients", gradients);
}

rhea::StepTotals Trainer::compute(std::span<const Microbatch> microbatches) {
  records_.number("compute", step(), 0);
  reach("start");
  network_.enter_stage(step());
  std::vector<Examples> examples;
  for (const Microbatch& batch : microbatches) {
    examples.push_back(fetch(batch));
  }
  targets_ = compute_targets(habits_, network_, examples, {.step = step()});
  network_.with_copies([&] { losses_ = compute_gradients(*run_, microbatches, objective({.step = step()}, "")); });
  reach("between");
  if (habits_.is_sam) {
    compute_gradients_uphill(microbatches);
  }
  if (habits_.edits_gradients) {
    edit_gradients();
  }
  rhea::StepTotals totals = compute_global_losses(*run_, losses_);
  if (habits_.logs_gradients) {
    log_gradients(totals);
  }
  reach("end");
  return totals;
}

rhea::Update Trainer::update(const rhea::StepTotals& totals) {
  clip_gradients(*model_, run_->context().config.training.max_norm, totals.gradient_norm);
  const rhea::Update outcome = run_optimizer_step(*run_, run_->learning_rate(), totals);
  const std::vector<NamedTensor> weights = named_parameters(*model_);
  for (const auto& [name, average] : average_) {
    if (outcome == rhea::Update::kMade) {
      average.lerp_(std::ranges::find(weights, name, &NamedTensor::name)->tensor.detach(), kAverageRate);
    }
  }
  if (habits_.stages_in_update) {
    network_.enter_stage(step() + 1);
  }
  return outcome;
}

void Trainer::swap_average() {
  const std::vector<NamedTensor> weights = named_parameters(*model_);
  for (const auto& [name, average] : average_) {
    const at::Tensor weight = std::ranges::find(weights, name, &NamedTensor::name)->tensor.detach();
    const at::Tensor before = weight.clone();
    weight.copy_(average);
    average.copy_(before);
  }
}

double Trainer::validation_loss() {
  const rhea::RunContext& context = *run_;
  return validate(*model_, *context.validation, -1, model_.layout(), at::kCPU, context.objective)->loss;
}

void Trainer::after_step() {
  if (habits_.average == "each_validation" && habits_.validates && step() % kValidationFreq == 0) {
    swap_average();
    records_.number("average_loss", step(), validation_loss());
    swap_average();
  }
  if (habits_.samples == "none" || step() % kSampleFreq != 0) {
    return;
  }
  if (habits_.samples == "gathered") {
    gather_weights(model_.layout());
  }
  records_.number("sample", step(), probe(habits_, network_));
}

void Trainer::after_run() {
  records_.weights("weights", network_.full_weights());
  records_.number("final_sample", step(), probe(habits_, network_));
  if (habits_.average == "none") {
    return;
  }
  swap_average();
  if (habits_.validates) {
    records_.number("final_average_loss", step(), validation_loss());
  }
  records_.weights("average", network_.full_weights());
}

}  // namespace trainers
