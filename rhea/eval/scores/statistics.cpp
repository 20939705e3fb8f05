#include "rhea/eval/scores/statistics.h"

#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/metrics/significance.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <numbers>
#include <numeric>

namespace rhea {
namespace {

Metric example_mean(const std::string& name, std::span<const Outcome> outcomes) {
  const PerOutcome score = [&name](const Outcome& outcome) { return outcome.scores.at(name); };
  Metric metric = ratio_metric(name, outcomes, score);
  metric.is_binary = std::ranges::all_of(outcomes, is_binary_score, score);
  return metric;
}

// Of a score that is a mean over each example's tokens.
Metric token_mean(const std::string& name, std::span<const Outcome> outcomes) {
  const PerOutcome tokens = [](const Outcome& outcome) { return static_cast<double>(outcome.tokens); };
  return ratio_metric(name, outcomes, [&](const Outcome& outcome) { return outcome.scores.at(name) * tokens(outcome); }, tokens);
}

Metric exponential(Metric metric) {
  metric.value = std::exp(metric.value);
  for (double& deviation : metric.deviations) {
    deviation *= metric.value;
  }
  return metric;
}

SampleMean sample_mean(const Metric& metric) {
  return {.value = metric.value, .standard_error = metric.standard_error(), .examples = std::ssize(metric.deviations)};
}

bool all_have_score(std::span<const Outcome> outcomes, const std::string& name) {
  return std::ranges::all_of(outcomes, [&name](const Outcome& outcome) { return outcome.scores.contains(name); });
}

Metric field_ratio(const std::string& name, std::span<const Outcome> outcomes) {
  const PerOutcome correct = [](const Outcome& outcome) { return static_cast<double>(count_fields(outcome).correct); };
  Metric metric = ratio_or_zero(name, outcomes, correct, traits_of(name).weight);
  metric.is_fraction = true;
  return metric;
}

void add_fractions(std::initializer_list<const char*> names, std::span<const Outcome> outcomes, std::vector<Metric>& metrics) {
  for (const char* name : names) {
    if (all_have_score(outcomes, name)) {
      metrics.push_back(example_mean(name, outcomes));
      metrics.back().is_fraction = true;
    }
  }
}

// Any text matches a reference that calls no tool, so such replies have a measure of their own.
void add_reply_overlap(std::span<const Outcome> outcomes, std::vector<Metric>& metrics) {
  constexpr std::int64_t kFewestReplies = 10;
  const char* score = all_have_score(outcomes, "token_f1") ? "token_f1" : "accuracy";
  const auto is_reply = [](const Outcome& outcome) { return !calls_a_tool(outcome.reference); };
  if (!all_have_score(outcomes, score) || std::ranges::count_if(outcomes, is_reply) < kFewestReplies) {
    return;
  }
  const PerOutcome overlap = [&](const Outcome& outcome) { return is_reply(outcome) ? outcome.scores.at(score) : 0.0; };
  metrics.push_back(ratio_metric("reply_overlap", outcomes, overlap, is_reply));
  metrics.back().is_fraction = true;
}

std::vector<Metric> structure_metrics(std::span<const Outcome> outcomes) {
  std::vector<Metric> metrics;
  add_fractions({"json_match", "valid_json", "tool_call_match", "right_tool", "valid_tool_call"}, outcomes, metrics);
  if (!metrics.empty()) {
    const std::string unit = metrics.front().name == "json_match" ? "field" : "argument";
    metrics.push_back(field_ratio(unit + "_precision", outcomes));
    metrics.push_back(field_ratio(unit + "_recall", outcomes));
  }
  if (all_have_score(outcomes, "tool_call_match")) {
    add_reply_overlap(outcomes, metrics);
  }
  return metrics;
}

}  // namespace

bool Metric::higher_is_better() const {
  return direction.value_or(traits_of(name).higher_is_better.value_or(is_fraction || name.starts_with("reward")));
}

double Metric::standard_error() const {
  const auto examples = static_cast<double>(deviations.size());
  const double squares = std::inner_product(deviations.begin(), deviations.end(), deviations.begin(), 0.0);
  return examples > 1 ? std::sqrt(squares / (examples - 1) / examples) : NAN;
}

std::optional<std::int64_t> Metric::count() const {
  const bool may_count = is_fraction || direction.has_value() || name == "reward";  // not a margin that happens to be 0
  return may_count && is_binary && !own_interval ? count_of_ones(sample_mean(*this)) : std::nullopt;
}

std::optional<Interval> Metric::interval() const {
  if (own_interval || (!is_fraction && !count())) {
    return own_interval;
  }
  return proportion_interval(sample_mean(*this));
}

void add_reward_accuracy(std::span<Outcome> outcomes, std::span<const Outcome> reference) {
  const auto margin = [](const Outcome& outcome) { return outcome.choice_logprobs.at(0) - outcome.choice_logprobs.at(1); };
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const double reward_margin = margin(outcomes[i]) - margin(reference[i]);
    outcomes[i].scores["reward_accuracy"] = reward_margin == 0 ? 0.5 : static_cast<double>(reward_margin > 0);
    outcomes[i].scores["reward_margin"] = reward_margin;
  }
}

std::vector<Metric> compute_metrics(TaskKind kind, std::span<const Outcome> outcomes) {
  const PerOutcome nats = [](const Outcome& outcome) { return -outcome.logprob; };
  const auto nats_per = [&](const char* name, std::int64_t Outcome::* unit, double scale = 1) {
    return ratio_metric(name, outcomes, nats, [=](const Outcome& outcome) { return scale * static_cast<double>(outcome.*unit); });
  };
  std::vector<Metric> metrics;
  add_fractions({"reward_accuracy", "accuracy", "accuracy_norm", "acc", "acc_norm", "number_match", "token_f1", "exact_match",
                 "exact_match_last", "valid_label"},
                outcomes, metrics);
  if (all_have_score(outcomes, kCharacterErrorRate)) {
    // An amount with one wrong digit is wrong.
    const bool are_numbers = std::ranges::all_of(outcomes, is_numeric_reference, &Outcome::reference);
    const auto place = are_numbers ? metrics.end() : std::ranges::find(metrics, "token_f1", &Metric::name);
    metrics.insert(place, character_error_rate(outcomes));
  }
  if (kind == TaskKind::kLabels && all_have_score(outcomes, "valid_label")) {
    metrics.insert(metrics.begin() + 1, macro_f1(outcomes));
  }
  const std::vector<Metric> structured = structure_metrics(outcomes);
  const bool is_strict = !structured.empty() && structured.front().name.ends_with("_match");
  metrics.insert(is_strict ? metrics.begin() : metrics.end(), structured.begin(), structured.end());
  std::ranges::move(column_metrics(outcomes), std::back_inserter(metrics));
  if (kind == TaskKind::kText) {
    metrics = {nats_per("bits_per_byte", &Outcome::bytes, std::numbers::ln2),
               exponential(nats_per("perplexity", &Outcome::tokens)), exponential(nats_per("word_perplexity", &Outcome::words))};
  }
  if (kind == TaskKind::kCompletion) {
    metrics.push_back(exponential(ratio_metric("answer_perplexity", outcomes, nats)));
  } else if (kind != TaskKind::kMultipleChoice && std::ranges::any_of(outcomes, &Outcome::tokens)) {
    metrics.push_back(nats_per(kind == TaskKind::kPreference ? "chosen_loss" : "loss", &Outcome::tokens));
  }
  add_fractions({kWinRate}, outcomes, metrics);
  if (outcomes.front().scores.contains("reward_margin")) {
    metrics.insert(metrics.begin() + 1, example_mean("reward_margin", outcomes));
  }
  if (outcomes.front().scores.contains("kl")) {
    metrics.insert(metrics.begin(), {token_mean("kl", outcomes), token_mean("reverse_kl", outcomes)});
  }
  for (const auto& [name, score] : outcomes.front().scores) {
    const bool is_partial = name == "number_match" || is_column_score(name);  // only some references may be numbers
    if (std::ranges::count(metrics, name, &Metric::name) == 0 && !is_partial && name != kUnscored) {
      metrics.insert(metrics.begin(), example_mean(name, outcomes));
    }
  }
  return metrics;
}

std::vector<Metric> compute_metrics(const Task& task, std::span<const Outcome> outcomes) {
  std::vector<Metric> metrics = compute_metrics(task.kind, outcomes);
  if (task.table != nullptr && !task.table->table.rules.empty()) {
    const TableSpec& table = task.table->table;
    if (!is_all_declared_prose(table)) {
      prefer_exact_match(metrics);
    }
    std::ranges::stable_partition(metrics,
                                  [lead = leading_column_metric(table)](const Metric& metric) { return metric.name == lead; });
  }
  for (Metric& metric : metrics) {
    if (const auto own = task.own_scores.find(metric.name); own != task.own_scores.end()) {
      metric.direction = own->second;
    }
  }
  std::ranges::stable_partition(metrics, [](const Metric& metric) { return metric.direction.has_value(); });
  return metrics;
}

const Metric* find_metric(std::span<const Metric> metrics, std::string_view name) {
  const auto found = std::ranges::find(metrics, name, &Metric::name);
  return found == metrics.end() ? nullptr : &*found;
}

void prefer_exact_match(std::span<Metric> metrics) {
  const auto partial = std::ranges::find(metrics, "token_f1", &Metric::name);
  const auto exact = std::ranges::find(partial, metrics.end(), "exact_match", &Metric::name);
  if (exact != metrics.end()) {
    std::iter_swap(partial, exact);
  }
}

Metric reference_probability(std::span<const Outcome> outcomes) {
  Metric metric = ratio_metric(kReferenceProbability, outcomes, [](const Outcome& outcome) { return std::exp(outcome.logprob); });
  metric.is_fraction = true;
  return metric;
}

std::vector<std::string> selectable_metrics(TaskKind kind) {
  switch (kind) {
    case TaskKind::kLabels: return {"accuracy", "loss"};
    case TaskKind::kGeneration: return {"loss", "exact_match", "token_f1"};
    case TaskKind::kPreference: return {"accuracy"};
    default: return {"loss"};
  }
}

Difference paired_difference(const Metric& baseline, const Metric& model, bool is_within_noise) {
  Metric change{.name = model.name, .value = model.value - baseline.value, .deviations = model.deviations};
  std::ranges::transform(model.deviations, baseline.deviations, change.deviations.begin(), std::minus<>());
  Difference difference{change.value, change.standard_error(), is_within_noise};
  const bool counts_clusters = baseline.is_binary && model.is_binary && model.own_interval;
  if (baseline.interval() && model.interval()) {
    const bool is_of_counts = counts_clusters || (baseline.count() && model.count());
    difference.interval = difference_interval(sample_mean(change), is_of_counts, is_within_noise);
  }
  return difference;
}

std::vector<Confusion> commonest_confusions(std::span<const Outcome> outcomes, std::size_t most) {
  std::map<std::pair<std::string, std::string>, std::int64_t> counts;
  for (const Outcome& outcome : outcomes) {
    if (!outcome.correct) {
      ++counts[{outcome.reference, outcome.answer}];
    }
  }
  std::vector<Confusion> confusions;
  for (const auto& [pair, count] : counts) {
    confusions.push_back({.expected = pair.first, .predicted = pair.second, .count = count});
  }
  std::ranges::stable_sort(confusions, std::greater<>(), &Confusion::count);
  confusions.resize(std::min(most, confusions.size()));
  return confusions;
}

Metric ratio_metric(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                    const PerOutcome& denominator) {
  double above = 0;
  double below = 0;
  for (const Outcome& outcome : outcomes) {
    above += numerator(outcome);
    below += denominator(outcome);
  }
  Metric metric{.name = std::move(name), .value = above / below};
  for (const Outcome& outcome : outcomes) {
    metric.deviations.push_back((numerator(outcome) - (metric.value * denominator(outcome))) *
                                static_cast<double>(outcomes.size()) / below);
  }
  return metric;
}

Metric ratio_or_zero(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                     const PerOutcome& denominator) {
  return ratio_metric(std::move(name), outcomes, numerator, std::ranges::none_of(outcomes, denominator) ? kOneEach : denominator);
}

}  // namespace rhea
