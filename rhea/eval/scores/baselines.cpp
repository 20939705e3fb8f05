#include "rhea/eval/scores/baselines.h"

#include "rhea/core/json_string.h"
#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/echo.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/tokenizers/text/pattern.h"

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// Answers every example as this one was. An echo puts its own prompt where the JSON has that of the pattern.
Responder respond_like(const Outcome& pattern, std::span<const Outcome> outcomes, BaselineKind kind) {
  return [&pattern, outcomes, kind](std::size_t example) {
    std::string text = pattern.reference;
    if (kind == BaselineKind::kEcho) {
      replace_all(text, json_string(pattern.question), json_string(outcomes[example].question));
    }
    return text;
  };
}

// References that differ may still agree in what is scored: their fields, their tool or their final number. One that is common
// is among any few.
Responder strongest_pattern(const Task& task, std::span<const Outcome> outcomes, BaselineKind kind) {
  std::map<double, Responder> by_score;
  for (const std::int64_t i : sample_indices(std::ssize(outcomes), /*most=*/20)) {
    const Responder respond = respond_like(outcomes[i], outcomes, kind);
    double score = 0;
    for (const Metric& metric : compute_metrics(task.kind, score_responses(task, outcomes, respond, /*most=*/50))) {
      const MetricTraits traits = traits_of(metric.name);
      score += metric.is_fraction && traits.grades_responses && traits.basis == MetricBasis::kResponses ? metric.value : 0;
    }
    by_score.emplace(score, respond);
  }
  return by_score.rbegin()->second;
}

Baseline score_baseline(BaselineKind kind, const Task& task, std::span<const Outcome> outcomes, const Responder& respond) {
  Baseline baseline{.kind = kind, .draws = {score_responses(task, outcomes, respond)}};
  std::size_t given = 0;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const std::string& own = response_of(outcomes[i], task.kind);
    given += own == baseline.draws[0][i].text || (kind == BaselineKind::kEcho && own == outcomes[i].question) ? 1 : 0;
  }
  baseline.is_usual_response = 2 * given >= outcomes.size();
  return baseline;
}

}  // namespace

std::vector<Outcome> score_responses(const Task& task, std::span<const Outcome> outcomes, const Responder& respond,
                                     std::int64_t most) {
  const Judge judge(task);
  std::vector<Outcome> scored;
  for (const std::int64_t i : sample_indices(std::ssize(outcomes), most)) {
    scored.push_back({.reference = outcomes[i].reference, .text = respond(i)});
    judge.judge_text(scored.back());
  }
  add_structured_scores(task, scored);
  if (outcomes.front().scores.contains(kCharacterErrorRate)) {
    add_character_errors(scored);
  }
  return scored;
}

std::vector<Baseline> score_constants_and_echoes(const Task& task, std::span<const Outcome> outcomes) {
  std::vector<Baseline> baselines;
  const auto add = [&](BaselineKind kind, const Responder& respond) {
    baselines.push_back(score_baseline(kind, task, outcomes, respond));
  };
  const auto& scores = outcomes.front().scores;
  if (const MajorityBaseline majority = majority_baseline(outcomes); majority.count > 1 || task.kind == TaskKind::kLabels) {
    add(BaselineKind::kMajority, [&majority](std::size_t /*example*/) { return majority.label; });
  }
  if (scores.contains("json_match") || scores.contains("right_tool") || scores.contains("number_match")) {
    add(BaselineKind::kMajority, strongest_pattern(task, outcomes, BaselineKind::kMajority));
  }
  add(BaselineKind::kEcho, [texts = echoed_inputs(outcomes)](std::size_t example) { return texts[example]; });
  if (task.table != nullptr) {
    add(BaselineKind::kEcho, echo_of_columns(task.table->table, outcomes));
  } else if (scores.contains("json_match")) {
    add(BaselineKind::kEcho, strongest_pattern(task, outcomes, BaselineKind::kEcho));
  }
  return baselines;
}

std::vector<Metric> metrics_of(const Baseline& baseline, TaskKind kind, std::span<const std::int64_t> inputs) {
  std::vector<Metric> means = compute_metrics(kind, baseline.draws.front());
  for (std::size_t draw = 1; draw < baseline.draws.size(); ++draw) {
    const auto add_to_mean = [draw](double mean, double value) {
      return mean + ((value - mean) / static_cast<double>(draw + 1));
    };
    const std::vector<Metric> metrics = compute_metrics(kind, baseline.draws[draw]);
    for (std::size_t i = 0; i < means.size(); ++i) {
      means[i].value = add_to_mean(means[i].value, metrics[i].value);
      means[i].is_binary = false;
      std::ranges::transform(means[i].deviations, metrics[i].deviations, means[i].deviations.begin(), add_to_mean);
    }
  }
  count_by_input(means, inputs);
  return means;
}

}  // namespace rhea
