#include "rhea/eval/verdict/trivial_baselines.h"

#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/ratio_metric.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/verdict/blind_answers.h"
#include "rhea/metrics/significance.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

TrivialBaseline tested_baseline(TrivialKind kind, const Metric& metric, const Metric& own) {
  const Trend trend = MetricChange::between(metric, own).trend;
  const bool is_passed = kind == TrivialKind::kNearest ? trend != Trend::kWorse : trend == Trend::kBetter;
  return {.kind = kind, .metric = metric, .own = &own, .trend = trend, .is_passed = is_passed};
}

Metric majority_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own) {
  const std::string label = majority_baseline(outcomes).label;
  Metric metric = share_metric(own.name, outcomes, [&label](const Outcome& outcome) { return outcome.reference == label; });
  count_by_input({&metric, 1}, board.inputs);
  return metric;
}

// These go by what the metric scores, which may be only a part of each reference.
void add_baselines_of_parts(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own,
                            std::vector<TrivialBaseline>& baselines) {
  const auto add = [&](TrivialKind kind, const Metric& metric) {
    if (metric.value > 0) {
      baselines.push_back(tested_baseline(kind, metric, own));
    }
  };
  if (own.name == "number_match") {
    add(TrivialKind::kMajority, commonest_number_metric(board, outcomes, own));
    return;
  }
  if (own.name == "right_tool") {
    add(TrivialKind::kMajority, commonest_tools_metric(board, outcomes, own));
    return;
  }
  if (own.name == "json_match" || own.name == "field_recall" || own.name == "argument_recall") {
    add(TrivialKind::kMajority, commonest_fields_metric(board, outcomes, own));
  } else if (!is_column_score(own.name)) {
    return;
  }
  if (const std::optional<Metric> copied = copied_cells_metric(board, outcomes, own)) {
    add(TrivialKind::kEcho, *copied);
  }
}

Metric chance_metric(std::span<const Outcome> outcomes, const Metric& own) {
  const PerOutcome chance = [](const Outcome& outcome) { return 1 / static_cast<double>(outcome.choices.size()); };
  Metric metric = ratio_metric(own.name, outcomes, chance, [](const Outcome& /*outcome*/) { return 1.0; });
  metric.is_fraction = true;
  return metric;
}

bool responses_depend_on_prompts(const Scoreboard& board, std::size_t model) {
  return board.checks[model] != nullptr && std::ranges::any_of(board.models[model].metrics, [&](const Metric& own) {
           const Metric* control = board.checks[model]->control(own.name);
           return control != nullptr && board.judges_responses(own) &&
                  MetricChange::between(*control, own).trend == Trend::kBetter;
         });
}

// A score that claims a gain must beat every blind response. Any other counts against the model only if the model gives them.
void add_blind_baselines(const ResponseChecks* checks, const Metric& own, bool claims_gain,
                         std::vector<TrivialBaseline>& baselines) {
  if (checks == nullptr || (!own.is_fraction && own.name != kCharacterErrorRate)) {
    return;
  }
  for (const BlindScores& blind : checks->blind) {
    const TrivialKind kind = blind.kind == BlindKind::kEcho ? TrivialKind::kEcho : TrivialKind::kMajority;
    const Metric* metric = find_metric(blind.metrics, own.name);
    if (metric != nullptr && metric->value > 0 && std::ranges::count(baselines, kind, &TrivialBaseline::kind) == 0) {
      TrivialBaseline& baseline = baselines.emplace_back(tested_baseline(kind, *metric, own));
      baseline.is_passed = baseline.is_passed || (!claims_gain && !blind.is_usual_response);
    }
  }
}

// A score that claims a gain must beat its own control. Otherwise any score of the responses can show that they are not blind.
std::vector<TrivialBaseline> baselines_of_responses(const Scoreboard& board, std::size_t model, const Metric& own,
                                                    bool claims_gain) {
  const auto& [name, outcomes, metrics] = board.models[model];
  std::vector<TrivialBaseline> baselines;
  if (board.kind == TaskKind::kLabels || (claims_gain && own.is_binary && majority_baseline(outcomes).count > 1)) {
    baselines.push_back(tested_baseline(TrivialKind::kMajority, majority_metric(board, outcomes, own), own));
  }
  if (claims_gain) {
    add_baselines_of_parts(board, outcomes, own, baselines);
  }
  const Metric* constant = find_metric(metrics, own.name.substr(0, own.name.rfind('.')) + ".constant_error");
  if (constant != nullptr && !own.is_fraction) {
    baselines.push_back(tested_baseline(TrivialKind::kConstant, *constant, own));
  }
  if (const std::optional<Metric> nearest = board.metric_of(board.details.nearest.outcomes, own.name)) {
    baselines.push_back(tested_baseline(TrivialKind::kNearest, *nearest, own));
  }
  const ResponseChecks* checks = board.checks[model].get();
  if (checks == nullptr) {
    return baselines;
  }
  add_blind_baselines(checks, own, claims_gain, baselines);
  if (const Metric* control = checks->control(own.name)) {
    TrivialBaseline& form = baselines.emplace_back(tested_baseline(TrivialKind::kForm, *control, own));
    form.is_passed = form.is_passed || (!claims_gain && responses_depend_on_prompts(board, model));
  }
  return baselines;
}

// A main score that is no match of whole rows says nothing about the other amounts.
void add_medians(const ModelResults& model, std::vector<TrivialBaseline>& baselines) {
  for (const Metric& own : std::span(model.metrics).subspan(1)) {
    const Metric* constant = find_metric(model.metrics, own.name.substr(0, own.name.rfind('.')) + ".constant_error");
    if (constant != nullptr && constant->value > 0 && own.name.ends_with(".abs_error")) {
      baselines.push_back(tested_baseline(TrivialKind::kConstant, *constant, own));
    }
  }
}

// A reward of 0 or 1 is taken to pay for the reference, so that the commonest one earns its share. Any other was asked what it
// pays for a constant, which tells nothing if it pays only for the form.
std::optional<Metric> constant_reward(const Scoreboard& board, const ModelResults& model, bool pays_for_form) {
  const Metric& own = model.metrics.front();
  const MajorityBaseline majority = majority_baseline(model.outcomes);
  if (majority.label.empty() || majority.count == std::ssize(model.outcomes)) {
    return std::nullopt;
  }
  if (!own.is_binary) {
    return pays_for_form ? std::nullopt : board.metric_of(board.details.constant, own.name);
  }
  Metric metric = majority_metric(board, model.outcomes, own);
  metric.is_fraction = own.is_fraction;
  return metric;
}

std::vector<TrivialBaseline> baselines_of_reward(const Scoreboard& board, std::size_t model, const Metric& borrowed) {
  const ModelResults& results = board.models[model];
  const Metric& own = results.metrics.front();
  TrivialBaseline form = tested_baseline(TrivialKind::kForm, borrowed, own);
  const bool pays_for_form = std::abs(form.margin()) < kNoSpread;
  form.is_passed = form.is_passed || (pays_for_form && responses_depend_on_prompts(board, model));
  std::vector<TrivialBaseline> baselines;
  if (const std::optional<Metric> constant = constant_reward(board, results, pays_for_form)) {
    baselines.push_back(tested_baseline(TrivialKind::kMajority, *constant, own));
  }
  baselines.push_back(std::move(form));
  if (const Metric* written = response_metric(results, board.kind)) {
    add_blind_baselines(board.checks[model].get(), *written, /*claims_gain=*/false, baselines);
  }
  return baselines;
}

}  // namespace

std::string_view TrivialBaseline::name() const {
  constexpr std::array kNames = {"always the commonest answer", "always the median",    "guessing",
                                 "copying the nearest example", "repeating the prompt", "its answers to other prompts"};
  return kNames.at(static_cast<std::size_t>(kind));
}

double TrivialBaseline::margin() const {
  return own->higher_is_better() ? own->value - metric.value : metric.value - own->value;
}

std::vector<TrivialBaseline> trivial_baselines(const Scoreboard& board, std::size_t model, bool has_gain) {
  const ModelResults& results = board.models[model];
  const Metric& main = results.metrics.front();
  if (const std::optional<Metric> borrowed = board.metric_of(board.details.borrowed, main.name)) {
    return baselines_of_reward(board, model, *borrowed);
  }
  if (board.kind == TaskKind::kMultipleChoice) {
    return {tested_baseline(TrivialKind::kMajority, majority_metric(board, results.outcomes, main), main),
            tested_baseline(TrivialKind::kChance, chance_metric(results.outcomes, main), main)};
  }
  const Metric* written = response_metric(results, board.kind);
  if (written == nullptr) {
    return {};
  }
  const bool claims_gain = has_gain && written == &main;
  std::vector<TrivialBaseline> baselines = baselines_of_responses(board, model, *written, claims_gain);
  if (claims_gain && !main.is_binary) {
    add_medians(results, baselines);
  }
  return baselines;
}

}  // namespace rhea
