#include "tests/e2e/trainers/objective.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

#include <cmath>

namespace trainers {
namespace {

constexpr std::int64_t kFirstWrongStep = 6;

Examples with_noise(const Habits& habits, Examples examples, const std::string& name) {
  if (habits.has_noise) {
    examples.x = examples.x + (0.3 * examples.noise(name));
  }
  return examples;
}

Examples other_view(const Habits& habits, Examples examples) {
  if (habits.is_language) {
    examples.inputs.tokens = (examples.inputs.tokens + 1).remainder(256);
  } else {
    examples.x = examples.x.flip(1);
  }
  return examples;
}

at::Tensor teacher_features(const Habits& habits, Network& network, const Examples& examples, const Pass& pass) {
  const c10::NoGradGuard no_grad;
  return features(habits, network, with_noise(habits, other_view(habits, examples), "teacher"), pass);
}

at::Tensor look_up(const Targets& targets, const Examples& examples, const at::Tensor& like) {
  const at::Tensor rows = at::zeros_like(like);
  for (std::int64_t row = 0; row < rows.size(0); ++row) {
    if (examples.items[row].item<double>() > 0) {
      rows[row].copy_(targets.at(examples.ids[row].item<std::int64_t>()));
    }
  }
  return rows;
}

at::Tensor second_features(const Habits& habits, Network& network, Examples examples, Pass pass, const at::Tensor& first) {
  if (habits.towers == "chained") {
    examples.x = first.tanh();
  }
  pass.is_second_tower = habits.towers == "separate";
  return features(habits, network, other_view(habits, std::move(examples)), pass);
}

bool adds_in_objective(const Habits& habits) {
  return habits.added != "none" && habits.added_in == "objective";
}

at::Tensor student_features(const Habits& habits, Network& network, const Examples& examples, const Pass& pass) {
  at::Tensor outputs = features(habits, network, with_noise(habits, examples, "student"), pass);
  const at::Tensor rows = adds_in_objective(habits) ? rows_of_users(habits.added_for, examples, pass) : at::Tensor();
  if (!rows.defined()) {
    return outputs;
  }
  return outputs + (rows * added_branch(network, outputs));
}

// Returns each example's loss per item.
at::Tensor feature_losses(const Habits& habits, Network& network, const Examples& examples, const Pass& pass,
                          const Targets& targets, const at::Tensor& student) {
  const auto distance = [&student](const at::Tensor& wanted) { return (student - wanted).square().mean(1); };
  const double sign = habits.gets_worse && pass.step >= kFirstWrongStep ? -2 : 1;
  at::Tensor losses = habits.is_language ? student.square().mean(1) : 2 * distance(sign * examples.x.roll(1, 1));
  if (habits.towers != "none") {
    losses = losses + (0.5 * distance(second_features(habits, network, examples, pass, student)));
  }
  if (habits.teacher == "objective") {
    losses = losses + (0.5 * distance(teacher_features(habits, network, examples, pass)));
  } else if (habits.teacher != "none" && pass.step >= 0) {
    losses = losses + (0.5 * distance(look_up(targets, examples, student)));
  }
  return losses;
}

at::Tensor penalty(const Habits& habits, Network& network, const Examples& examples) {
  const at::Tensor matrix = network.borrowed(habits.is_language ? "layers.0.feed_forward.w1.weight" : "trunk.up.weight");
  const double scale = 0.3 / std::sqrt(static_cast<double>(matrix.numel()));
  return (matrix.square().sum() * scale * examples.items.sum()).view({1});
}

rhea::ObjectiveSums add_up(const Habits& habits, Network& network, const at::Tensor& terms, const at::Tensor& sizes) {
  if (habits.collective == "gather") {
    return {.loss = network.share_by_gathering(terms), .metrics = {sizes.sum()}};
  }
  if (habits.collective == "reduce") {
    return {.loss = network.share_by_reducing(terms), .metrics = {sizes.sum()}};
  }
  return {.loss = terms.sum(), .metrics = {habits.collective == "metric" ? network.share_by_reducing(sizes) : sizes.sum()}};
}

}  // namespace

Targets compute_targets(const Habits& habits, Network& network, std::span<const Examples> microbatches, const Pass& pass) {
  Targets targets;
  if (habits.teacher != "loop" && habits.teacher != "centered") {
    return targets;
  }
  at::Tensor sum = at::zeros({1});
  at::Tensor items = at::zeros({1});
  for (const Examples& examples : microbatches) {
    const at::Tensor rows = teacher_features(habits, network, examples, pass);
    for (std::int64_t row = 0; row < rows.size(0); ++row) {
      targets[examples.ids[row].item<std::int64_t>()] = rows[row];
    }
    sum = sum + (rows * examples.items.unsqueeze(1)).sum(0);
    items = items + examples.items.sum();
  }
  if (habits.teacher == "centered") {
    const at::Tensor all_items = network.sum_over_ranks(items);
    const at::Tensor center = network.sum_over_ranks(sum) / all_items.clamp_min(1);
    for (auto& [id, target] : targets) {
      target = target - center;
    }
  }
  return targets;
}

rhea::ObjectiveSums evaluate(const Habits& habits, Network& network, const Examples& examples, const Pass& pass,
                             const Targets& targets) {
  rhea::Tensors terms;
  at::Tensor sizes = examples.ids.remainder(7) * examples.items;
  if (habits.penalty == "before") {
    terms.push_back(penalty(habits, network, examples));
  }
  if (habits.is_language) {
    terms.push_back(network.token_losses(examples, pass));
  }
  if (!habits.is_language || habits.towers != "none" || habits.teacher != "none" || adds_in_objective(habits)) {
    const at::Tensor student = student_features(habits, network, examples, pass);
    terms.push_back(feature_losses(habits, network, examples, pass, targets, student) * examples.items);
    sizes = student.detach().square().sum(1) * examples.items;
  }
  if (habits.penalty == "after") {
    terms.push_back(penalty(habits, network, examples));
  }
  return add_up(habits, network, at::cat(terms), sizes);
}

double probe(const Habits& habits, Network& network) {
  const c10::NoGradGuard no_grad;
  return (features(habits, network, probe_examples(habits), Pass()) + 1).square().mean().item<double>();
}

}  // namespace trainers
