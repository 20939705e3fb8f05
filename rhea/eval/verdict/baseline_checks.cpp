#include "rhea/eval/verdict/baseline_checks.h"

#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/metrics/significance.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

class BaselineChecker {
 public:
  BaselineChecker(const Scoreboard& board, std::size_t model)
      : board_(&board), model_(&board.models[model]), responses_(board.checks[model].get()) {}

  std::vector<BaselineCheck> run(bool has_gain) && {
    const Metric& main = model_->metrics.front();
    const Metric* written = response_metric(*model_, board_->kind);
    if (add(BaselineKind::kShuffled, board_->details.borrowed, main)) {
      add_constant_reward(main);
      if (written != nullptr) {
        add_responses(*written, [](const Baseline& baseline) { return !baseline.is_usual_response; });
      }
    } else if (board_->kind == TaskKind::kMultipleChoice) {
      add_commonest_reference(main);
      add_score(BaselineKind::kChance, main, [](const Outcome& own) { return 1 / static_cast<double>(own.choices.size()); });
    } else if (written != nullptr) {
      add_all_of_responses(*written, /*claims_gain=*/has_gain && written == &main);
    }
    return std::move(checks_);
  }

 private:
  [[nodiscard]] Trend trend(const Metric& baseline, const Metric& own) const {
    return MetricChange::between(baseline, own, {board_->inputs, model_->outcomes, model_->outcomes}).trend;
  }

  void add(BaselineKind kind, const Metric& metric, const Metric& own) {
    const bool is_passed =
        kind == BaselineKind::kNearest ? trend(metric, own) != Trend::kWorse : trend(metric, own) == Trend::kBetter;
    const bool has_commonest = kind != BaselineKind::kMajority || majority_baseline(model_->outcomes).count > 1;
    checks_.push_back(
        {.kind = kind, .metric = metric, .own = &own, .is_passed = is_passed, .has_commonest_answer = has_commonest});
  }

  // Tells whether the outcomes have the metric.
  bool add(BaselineKind kind, std::span<const Outcome> outcomes, const Metric& own) {
    const std::optional<Metric> metric = board_->metric_of(outcomes, own.name);
    if (metric) {
      add(kind, *metric, own);
    }
    return metric.has_value();
  }

  // Adds a baseline that has a score, but no responses.
  void add_score(BaselineKind kind, const Metric& own, const PerOutcome& score) {
    std::vector<Outcome> outcomes = model_->outcomes;
    for (Outcome& outcome : outcomes) {
      outcome.scores[own.name] = score(outcome);
    }
    add(kind, outcomes, own);
  }

  void add_commonest_reference(const Metric& own) {
    const std::string label = majority_baseline(model_->outcomes).label;
    add_score(BaselineKind::kMajority, own, [&label](const Outcome& outcome) { return outcome.reference == label; });
  }

  [[nodiscard]] std::span<const Baseline> baselines() const {
    return responses_ != nullptr ? responses_->baselines : std::span<const Baseline>();
  }

  void add_responses(const Metric& own, const std::function<bool(const Baseline&)>& is_excused) {
    for (const Baseline& baseline : baselines()) {
      const std::vector<Metric> metrics = metrics_of(baseline, board_->kind, board_->inputs);
      if (const Metric* metric = find_metric(metrics, own.name)) {
        add(baseline.kind, *metric, own);
        checks_.back().is_passed = checks_.back().is_passed || is_excused(baseline);
      }
    }
  }

  // Tells whether any score of the responses is clearly lower if they are shuffled.
  [[nodiscard]] bool depends_on_prompts() const {
    std::map<std::string, bool> is_lower;
    for (const Baseline& baseline : baselines()) {
      for (const Metric& metric :
           baseline.is_shuffled() ? metrics_of(baseline, board_->kind, board_->inputs) : std::vector<Metric>()) {
        const Metric* own = find_metric(model_->metrics, metric.name);
        bool& always = is_lower
                           .try_emplace(metric.name, own != nullptr && traits_of(own->name, board_->kind).grades_responses &&
                                                         board_->judges_responses(*own))
                           .first->second;
        always = always && trend(metric, *own) == Trend::kBetter;
      }
    }
    return std::ranges::any_of(is_lower, [](const auto& entry) { return entry.second; });
  }

  // A score that claims a gain must beat every baseline. Any other only has to show that the model is none of them, and that
  // labels beat their majority.
  void add_all_of_responses(const Metric& own, bool claims_gain) {
    const bool has_labels = board_->kind == TaskKind::kLabels;
    add_responses(own, [&](const Baseline& baseline) {
      if (claims_gain || (has_labels && baseline.kind == BaselineKind::kMajority)) {
        return false;
      }
      return baseline.is_shuffled() ? depends_on_prompts() : !baseline.is_usual_response;
    });
    add(BaselineKind::kNearest, board_->details.nearest.outcomes, own);
    for (const Metric& amount : model_->metrics) {  // a main score that is no match of whole rows says nothing about them
      const Metric* median = find_metric(model_->metrics, amount.name.substr(0, amount.name.rfind('.')) + ".constant_error");
      const bool counts = &amount == &own || (claims_gain && !own.is_binary && median != nullptr && median->value > 0);
      if (counts && median != nullptr && amount.name.ends_with(".abs_error")) {
        add(BaselineKind::kMedian, *median, amount);
      }
    }
    if (claims_gain && is_column_score(own.name)) {
      add_other_prose_columns(own);
    }
  }

  // A column that a baseline gets entirely right, as a constant one, leaves nothing to beat.
  void add_other_prose_columns(const Metric& main) {
    for (const Metric& column : model_->metrics) {
      if (&column != &main && column.name.ends_with(".token_f1") && board_->judges_responses(column)) {
        add_responses(column, [&](const Baseline& baseline) {
          const std::optional<Metric> metric = board_->metric_of(baseline.draws.front(), column.name);
          return metric && metric->value == 1;
        });
      }
    }
  }

  // A reward of 0 or 1 is taken to pay for the reference, so that the commonest one earns its share. Any other was asked what it
  // pays for a constant, which tells nothing if it pays only for the form.
  void add_constant_reward(const Metric& reward) {
    BaselineCheck& shuffled = checks_.front();
    const bool pays_for_form = std::abs(shuffled.margin()) < kNoSpread;
    shuffled.is_passed = shuffled.is_passed || (pays_for_form && depends_on_prompts());
    const MajorityBaseline majority = majority_baseline(model_->outcomes);
    if (majority.label.empty() || majority.count == std::ssize(model_->outcomes)) {
      return;
    }
    if (reward.is_binary) {
      add_commonest_reference(reward);
    } else if (!pays_for_form) {
      add(BaselineKind::kMajority, board_->details.constant, reward);
    }
  }

  const Scoreboard* board_;
  const ModelResults* model_;
  const ResponseChecks* responses_;  // null: it wrote nothing
  std::vector<BaselineCheck> checks_;
};

}  // namespace

std::string_view BaselineCheck::name() const {
  constexpr std::array kNames = {"always the commonest answer", "always the median",    "guessing",
                                 "copying the nearest example", "repeating the prompt", "its responses, shuffled",
                                 "its phrases plus the prompt"};
  if (!has_commonest_answer) {
    return "always the same answer";
  }
  return kNames.at(static_cast<std::size_t>(kind));
}

double BaselineCheck::margin() const {
  return own->higher_is_better() ? own->value - metric.value : metric.value - own->value;
}

std::vector<BaselineCheck> check_baselines(const Scoreboard& board, std::size_t model, bool has_gain) {
  return BaselineChecker(board, model).run(has_gain);
}

}  // namespace rhea
