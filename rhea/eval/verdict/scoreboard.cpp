#include "rhea/eval/verdict/scoreboard.h"

#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/table_decoding.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace rhea {
namespace {

// References may repeat themselves too, as lists and code do.
MetricChanges new_style_faults(const ResponseChecks& before, const ResponseChecks& after, std::span<const std::int64_t> inputs) {
  MetricChanges faults;
  for (const auto fault : {&ResponseStyle::repetition, &ResponseStyle::cut_off}) {
    if (MetricChange::between(after.style_of_references.*fault, after.style.*fault, {inputs}).trend == Trend::kWorse) {
      faults.push_back(MetricChange::between(before.style.*fault, after.style.*fault, {inputs}).with_tolerance());
    }
  }
  return with_trend(faults, Trend::kWorse);
}

// Lower is better, and what is no number comes last.
double rank_of_value(const Metric& metric) {
  if (std::isnan(metric.value)) {
    return HUGE_VAL;
  }
  return metric.higher_is_better() ? -metric.value : metric.value;
}

bool metric_judges(const Scoreboard& board, const Metric& metric) {
  if (board.table != nullptr && is_column_score(metric.name)) {
    return std::ranges::count(judging_column_metrics(board.table->table), metric.name) > 0;
  }
  const ModelResults& model = board.models.back();
  const Metric* written = response_metric(model, board.kind);
  switch (traits_of(metric.name, board.kind).basis) {
    case MetricBasis::kSpelling:
      return written == nullptr || traits_of(written->name, board.kind).basis == MetricBasis::kSpelling;
    case MetricBasis::kTokenLoss:
      return written == &model.metrics.front() && (board.table == nullptr || forgiving_kinds(board.table->table).empty());
    default: return true;
  }
}

bool is_right_in_other_words(const Outcome& outcome) {
  const auto exact = outcome.scores.find("exact_match");
  return outcome.correct && exact != outcome.scores.end() && exact->second == 0;
}

// Tells whether the metric would only count against the model that it is right in other words than the references.
bool measures_only_wording(const Metric& metric, const ModelResults& model, TaskKind kind) {
  if (metric.name.ends_with("token_f1")) {
    return model.metrics.front().name == kWinRate;
  }
  return traits_of(metric.name, kind).basis == MetricBasis::kTokenLoss &&
         std::ranges::any_of(model.outcomes, is_right_in_other_words);
}

}  // namespace

bool is_comparable(std::string_view metric, const ModelResults& a, const ModelResults& b) {
  const bool is_per_token = traits_of(metric, TaskKind::kText).basis == MetricBasis::kTokenLoss;
  return !is_per_token || std::ranges::equal(a.outcomes, b.outcomes, {}, &Outcome::tokens, &Outcome::tokens);
}

const Metric* response_metric(const ModelResults& model, TaskKind kind) {
  const auto is_of_responses = [kind](const Metric& metric) {
    return !metric.direction && traits_of(metric.name, kind).grades_responses;
  };
  const auto found = std::ranges::find_if(model.metrics, is_of_responses);
  return found == model.metrics.end() ? nullptr : &*found;
}

bool Scoreboard::is_prose() const {
  const Metric* metric = response_metric(models.front(), kind);
  return metric != nullptr && metric->name.ends_with("token_f1");
}

std::optional<Metric> Scoreboard::metric_of(std::span<const Outcome> outcomes, std::string_view name) const {
  if (outcomes.empty()) {
    return std::nullopt;
  }
  std::vector<Metric> metrics = compute_metrics(kind, outcomes);
  count_by_input(metrics, inputs);
  const Metric* metric = find_metric(metrics, name);
  return metric == nullptr ? std::nullopt : std::optional(*metric);
}

bool Scoreboard::judges_responses(const Metric& metric) const {
  const MetricBasis basis = traits_of(metric.name, kind).basis;
  return (basis == MetricBasis::kResponses || basis == MetricBasis::kSpelling) && metric_judges(*this, metric);
}

MetricChange Scoreboard::change(std::size_t from, std::size_t to, std::size_t metric) const {
  const MetricChange tested = MetricChange::between(models[from].metrics.at(metric), models[to].metrics.at(metric),
                                                    {inputs, models[from].outcomes, models[to].outcomes});
  return metric > 0 ? tested.with_tolerance() : tested;
}

MetricChange Scoreboard::main_change(std::size_t from, std::size_t to) const {
  if (details.beside_start != nullptr) {
    MetricChange of_sample = details.beside_start->scoreboard().main_change(0, 1);
    of_sample.after = &models[to].metrics.at(0);
    return of_sample;
  }
  return change(from, to, /*metric=*/0);
}

MetricChanges Scoreboard::other_changes(std::size_t from, std::size_t to) const {
  MetricChanges changes;
  for (std::size_t i = 1; i < models[to].metrics.size(); ++i) {
    const Metric& metric = models[to].metrics[i];
    if (metric_judges(*this, metric) && !measures_only_wording(metric, models[to], kind) &&
        is_comparable(metric.name, models[from], models[to])) {
      changes.push_back(change(from, to, i));
    }
  }
  if (checks[from] != nullptr && checks[to] != nullptr) {
    std::ranges::move(new_style_faults(*checks[from], *checks[to], inputs), std::back_inserter(changes));
  }
  return changes;
}

// The other measures decide, if they agree, where the main metric cannot tell or only compares likelihoods. A likelihood breaks
// only a tie.
MetricChange Scoreboard::deciding_change(std::size_t from, std::size_t to) const {
  const MetricChange lead = main_change(from, to);
  MetricChanges changes = other_changes(from, to);
  std::erase_if(changes,
                [&](const MetricChange& other) { return lead.difference.value != 0 && !judges_responses(*other.after); });
  if (lead.is_significant() && (judges_responses(*lead.after) || !disagree(lead, changes))) {
    return lead;
  }
  const auto first = std::ranges::find_if(changes, &MetricChange::is_significant);
  return first != changes.end() && !disagree(*first, changes) ? *first : lead;
}

std::vector<std::size_t> Scoreboard::ranking() const {
  std::vector<std::size_t> order(models.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [this](std::size_t model) { return rank_of_value(models[model].metrics.at(0)); });
  for (auto place = order.begin(); place != order.end(); ++place) {
    for (auto rival = place + 1; rival != order.end(); ++rival) {
      if (deciding_change(*place, *rival).trend == Trend::kBetter) {
        std::rotate(place, rival, rival + 1);
      }
    }
  }
  return order;
}

std::size_t Scoreboard::judged_model() const {
  return details.are_rivals ? ranking().front() : models.size() - 1;
}

std::size_t Scoreboard::other_model() const {
  return details.are_rivals ? ranking().at(1) : 0;
}

}  // namespace rhea
