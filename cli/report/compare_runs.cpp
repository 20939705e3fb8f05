#include "cli/report/runs.h"
#include "rhea/metrics/clusters.h"
#include "rhea/metrics/significance.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>

namespace rhea::cli::report {
namespace {

const Score* primary_score(const Evaluation& evaluation) {
  return find_score(evaluation.judged_model().scores, evaluation.primary);
}

bool is_mean_of_examples(const Run& run) {
  if (!run.evaluation || std::ssize(run.evaluation->examples) != run.evaluation->num_examples) {
    return false;
  }
  double sum = 0;
  for (const Example& example : run.evaluation->examples) {
    sum += example.outputs[run.evaluation->judged].score.value_or(NAN);
  }
  const Score* score = primary_score(*run.evaluation);
  return score != nullptr && score->value && run.evaluation->num_examples > 1 &&
         std::abs(sum / static_cast<double>(run.evaluation->num_examples) - *score->value) < 1e-6;
}

bool has_same_examples(const Evaluation& a, const Evaluation& b) {
  const auto is_same = [](const Example& x, const Example& y) {
    return x.prompt == y.prompt && x.reference == y.reference && x.choices == y.choices;
  };
  return a.primary == b.primary && a.declared_kinds == b.declared_kinds && std::ranges::equal(a.examples, b.examples, is_same);
}

// Returns what the primary score depends on, beside the model and the examples.
std::vector<std::string> scorer_of(const Run& run) {
  const std::map<std::string, std::vector<std::string>> keys = {
      {"reward", {"grpo.rewards", "grpo.reward_weights", "grpo.regex", "grpo.reward_command", "grpo.max_turns"}},
      {"kl", {"distill.teacher"}},
      {"reward_accuracy", {"model.path"}}};
  std::vector<std::string> values;
  const Evaluation& evaluation = *run.evaluation;
  if (!evaluation.scorer.empty()) {
    return {evaluation.scorer};
  }
  if (run.settings.empty() && (evaluation.primary == "reward_accuracy" || evaluation.primary == "reward_margin")) {
    return {evaluation.models.front().name};
  }
  if (const auto found = keys.find(evaluation.primary); found != keys.end()) {
    if (run.settings.empty()) {
      return {run.name};  // without settings, its reward and its teacher are unknown
    }
    for (const std::string& key : found->second) {
      values.push_back(run.settings.contains(key) ? run.settings.at(key) : "");
    }
  }
  return values;
}

std::vector<std::int64_t> inputs_of(const Evaluation& evaluation) {
  std::vector<std::int64_t> inputs;
  for (const Example& example : evaluation.examples) {
    inputs.push_back(std::min<std::int64_t>(example.input.value_or(std::ssize(inputs)), std::ssize(inputs)));
  }
  return inputs;
}

std::vector<double> scores_of_examples(const Evaluation& evaluation) {
  std::vector<double> scores;
  for (const Example& example : evaluation.examples) {
    scores.push_back(example.outputs[evaluation.judged].score.value());
  }
  return scores;
}

Comparison compare_pair(std::span<const Run> runs, std::size_t first, std::size_t second) {
  const Evaluation& baseline = *runs[first].evaluation;
  const Evaluation& model = *runs[second].evaluation;
  const std::vector<double> before = scores_of_examples(baseline);
  const std::vector<double> after = scores_of_examples(model);
  const std::vector<std::int64_t> inputs = inputs_of(model);
  Comparison comparison{.baseline = first, .model = second, .difference = *primary_score(model)};
  *comparison.difference.value -= *primary_score(baseline)->value;
  std::vector<double> deviations;
  for (std::size_t i = 0; i < before.size(); ++i) {
    deviations.push_back(after[i] - before[i] - *comparison.difference.value);
  }
  deviations = cluster_deviations(deviations, inputs);
  comparison.difference.examples = std::ssize(deviations);
  comparison.difference.standard_error = standard_error_of_mean(deviations);
  comparison.within_noise = is_within_noise(cluster_deviations(before, inputs), cluster_deviations(after, inputs));
  add_difference_interval(comparison, *primary_score(baseline), *primary_score(model));
  return comparison;
}

}  // namespace

std::vector<Comparison> compare_runs(std::span<const Run> runs) {
  std::vector<Comparison> comparisons;
  std::vector<std::size_t> baselines;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    if (!is_mean_of_examples(runs[i])) {
      continue;
    }
    const Evaluation& evaluation = *runs[i].evaluation;
    const auto baseline = std::ranges::find_if(baselines, [&](std::size_t other) {
      return has_same_examples(*runs[other].evaluation, evaluation) && scorer_of(runs[other]) == scorer_of(runs[i]);
    });
    if (baseline == baselines.end()) {
      baselines.push_back(i);
      continue;
    }
    comparisons.push_back(compare_pair(runs, *baseline, i));
  }
  return comparisons;
}

std::optional<Comparison> compare_best_runs(std::span<const Run> runs) {
  if (runs.size() < 2 || compare_runs(runs).size() + 1 < runs.size()) {
    return std::nullopt;
  }
  std::vector<std::size_t> order(runs.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [runs](std::size_t run) {
    const Score* score = primary_score(*runs[run].evaluation);
    return score->higher_is_better ? -*score->value : *score->value;
  });
  return compare_pair(runs, order[1], order[0]);
}

}  // namespace rhea::cli::report
