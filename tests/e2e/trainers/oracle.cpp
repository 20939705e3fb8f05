#include "tests/e2e/trainers/oracle.h"

#include "tests/e2e/trainers/objective.h"
#include "tests/e2e/trainers/plain_network.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

#include <cmath>
#include <limits>

namespace trainers {
namespace {

using rhea::TensorMap;

struct Means {
  double loss = 0;
  double metric = 0;
};

TensorMap copy_of(const TensorMap& tensors) {
  TensorMap copies;
  for (const auto& [name, tensor] : tensors) {
    copies[name] = tensor.detach().clone();
  }
  return copies;
}

double norm_of(const TensorMap& tensors) {
  double squares = 0;
  for (const auto& [name, tensor] : tensors) {
    squares += tensor.square().sum().item<double>();
  }
  return std::sqrt(squares);
}

class Oracle {
 public:
  Oracle(const Habits& habits, const rhea::Model& initial, const Curriculum& curriculum, Records& records)
      : habits_(habits), curriculum_(curriculum), records_(records), network_(habits, initial), weights_(network_.weights()) {}

  void run() {
    start();
    while (step_ < std::ssize(curriculum_.steps)) {
      train(curriculum_.steps[step_], curriculum_.rates[step_]);
      ++step_;
      after_step();
    }
    finish();
  }

 private:
  void start() {
    for (const auto& [name, weight] : weights_) {
      if (habits_.load != "none") {
        weight.copy_(pretrained_weight(name, weight.sizes()));
      }
      if (!habits_.is_frozen_at_start(name)) {
        average_[name] = weight.clone();
      }
      first_moments_[name] = at::zeros_like(weight);
      second_moments_[name] = at::zeros_like(weight);
    }
    if (habits_.probe == "after" || habits_.probe == "both") {
      records_.number("probe", 0, probe(habits_, network_));
    }
  }

  void assign(const TensorMap& values) {
    for (const auto& [name, value] : values) {
      weights_.at(name).detach().copy_(value);
    }
  }

  // As in PyTorch, a parameter that is frozen or unused gets no gradient, and so neither decays nor follows its momentum.
  Means compute_gradients(const Examples& examples, const Targets& targets) {
    const rhea::ObjectiveSums sums = evaluate(habits_, network_, examples, {.step = step_}, targets);
    const auto items = examples.items.sum().item<double>();
    (sums.loss / items).backward();
    gradients_.clear();
    for (const auto& [name, weight] : weights_) {
      if (weight.grad().defined()) {
        gradients_[name] = std::exchange(weight.mutable_grad(), at::Tensor());
      }
    }
    return {.loss = sums.loss.item<double>() / items, .metric = sums.metrics[0].item<double>() / items};
  }

  void compute_gradients_uphill(const Examples& examples, const Targets& targets) {
    const TensorMap before = copy_of(weights_);
    const double scale = kSamRadius / norm_of(gradients_);
    for (const auto& [name, gradient] : gradients_) {
      weights_.at(name).detach().add_(gradient, scale);
    }
    compute_gradients(examples, targets);
    assign(before);
  }

  void train(const Examples& examples, double lr) {
    if (examples.items.sum().item<double>() == 0) {
      return;
    }
    for (const auto& [name, weight] : weights_) {
      weight.set_requires_grad(habits_.is_trained(name, step_));
    }
    const Targets targets = compute_targets(habits_, network_, {&examples, 1}, {.step = step_});
    const Means means = compute_gradients(examples, targets);
    if (habits_.is_sam) {
      compute_gradients_uphill(examples, targets);
    }
    for (auto& [name, gradient] : gradients_) {
      gradient = habits_.edits_gradients && gradient.dim() > 1 ? 0.5 * gradient : gradient;
    }
    log_step(means, lr);
    update(lr);
  }

  void log_step(const Means& means, double lr) {
    records_.number("loss", step_ + 1, means.loss);
    records_.number(std::string("train_") + kMetric, step_ + 1, means.metric);
    records_.number("grad_norm", step_ + 1, norm_of(gradients_));
    records_.number("lr", step_ + 1, lr);
    if (!habits_.logs_gradients) {
      return;
    }
    double norms = 0;
    for (const auto& [name, gradient] : gradients_) {
      norms += gradient.norm().item<double>();
    }
    records_.number("train_norms", step_ + 1, norms);
    records_.number("train_gradients", step_ + 1, static_cast<double>(gradients_.size()));
  }

  void update(double lr) {
    const c10::NoGradGuard no_grad;
    const double scale = habits_.clips ? std::min(1.0, kMaxNorm / (norm_of(gradients_) + 1e-6)) : 1;
    ++updates_;
    for (const auto& [name, gradient] : gradients_) {
      if (habits_.optimizer == "adamw") {
        adamw(name, gradient * scale, lr);
      } else {
        sgd(name, gradient * scale, lr);
      }
    }
    for (const auto& [name, average] : average_) {
      average.lerp_(weights_.at(name), kAverageRate);
    }
  }

  // Rhea's optimizer counts its updates once for all parameters, where PyTorch's counts them for each.
  void adamw(const std::string& name, const at::Tensor& gradient, double lr) {
    const at::Tensor mean = first_moments_.at(name).lerp_(gradient, 1 - kMomentum) / (1 - std::pow(kMomentum, updates_));
    const at::Tensor square = second_moments_.at(name).lerp_(gradient.square(), 1 - kBeta2) / (1 - std::pow(kBeta2, updates_));
    weights_.at(name).mul_(1 - (lr * kWeightDecay)).sub_(mean / (square.sqrt() + kAdamEps), lr);
  }

  void sgd(const std::string& name, const at::Tensor& gradient, double lr) {
    const at::Tensor& weight = weights_.at(name);
    const double momentum = habits_.optimizer == "momentum" ? kMomentum : 0;
    weight.sub_(first_moments_.at(name).mul_(momentum).add_(gradient).add_(weight, kWeightDecay), lr);
  }

  Means validation_means() {
    const c10::NoGradGuard no_grad;
    Means sums;
    double items = 0;
    for (const Examples& examples : curriculum_.validation) {
      const rhea::ObjectiveSums of_batch = evaluate(habits_, network_, examples, Pass(), {});
      sums.loss += of_batch.loss.item<double>();
      sums.metric += of_batch.metrics[0].item<double>();
      items += examples.items.sum().item<double>();
    }
    return {.loss = sums.loss / items, .metric = sums.metric / items};
  }

  void validate() {
    const Means means = validation_means();
    records_.number("validation_loss", step_, means.loss);
    records_.number(std::string("validation_mean_") + kMetric, step_, means.metric);
    if (means.loss <= best_loss_ && !habits_.is_language) {  // only a run on indexed examples ends with its best weights
      best_loss_ = means.loss;
      best_ = copy_of(weights_);
    }
  }

  void after_step() {
    const bool validates = habits_.validates && step_ % kValidationFreq == 0;
    if (validates) {
      validate();
    }
    if (validates && habits_.average == "each_validation") {
      const TensorMap before = copy_of(weights_);
      assign(average_);
      records_.number("average_loss", step_, validation_means().loss);
      assign(before);
    }
    if (habits_.samples != "none" && step_ % kSampleFreq == 0) {
      records_.number("sample", step_, probe(habits_, network_));
    }
  }

  void finish() {
    if (habits_.validates && step_ % kValidationFreq != 0) {
      validate();
    }
    assign(best_);
    records_.weights("weights", weights_);
    records_.number("final_sample", step_, probe(habits_, network_));
    if (habits_.average == "none") {
      return;
    }
    assign(average_);
    if (habits_.validates) {
      records_.number("final_average_loss", step_, validation_means().loss);
    }
    records_.weights("average", weights_);
  }

  const Habits& habits_;
  const Curriculum& curriculum_;
  Records& records_;
  PlainNetwork network_;
  const TensorMap& weights_;
  TensorMap gradients_;
  TensorMap first_moments_;
  TensorMap second_moments_;
  TensorMap average_;
  TensorMap best_;
  double best_loss_ = std::numeric_limits<double>::infinity();
  std::int64_t step_ = 0;
  double updates_ = 0;
};

}  // namespace

void run_oracle(const Habits& habits, const rhea::Model& initial, const Curriculum& curriculum, Records& records) {
  records.note("habits", habits.description);
  Oracle(habits, initial, curriculum, records).run();
}

}  // namespace trainers
