#include "rhea/eval/verdict/scoreboard.h"

#include "rhea/core/model_address.h"
#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/unscored.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/metric_traits.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace rhea {
namespace {

// References may repeat themselves too, as lists and code do.
MetricChanges new_style_faults(const ResponseChecks& before, const ResponseChecks& after) {
  MetricChanges faults;
  for (const auto fault : {&ResponseStyle::repetition, &ResponseStyle::cut_off}) {
    if (MetricChange::between(after.style_of_references.*fault, after.style.*fault).trend == Trend::kWorse) {
      faults.push_back(MetricChange::between(before.style.*fault, after.style.*fault));
    }
  }
  return with_trend(faults, Trend::kWorse);
}

// Sentences from a few patterns look exact, though their prompts do not determine the wording.
bool has_unmatched_sentences(const ModelResults& model) {
  const auto is_sentence = [](const Outcome& outcome) {
    const std::string& text = outcome.reference;
    return text.find(' ') != std::string::npos && text.find_last_of(".!?") == text.size() - 1;
  };
  const auto is_other_sentence = [&](const Outcome& outcome) { return !outcome.correct && is_sentence(outcome); };
  return 2 * std::ranges::count_if(model.outcomes, is_other_sentence) > std::ssize(model.outcomes);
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
    case MetricBasis::kTokenLoss: return written == &model.metrics.front();
    default: return true;
  }
}

std::vector<Metric> metrics_by_input(const Scoreboard& board, std::span<const Outcome> outcomes) {
  std::vector<Metric> metrics = compute_metrics(board.kind, outcomes);
  count_by_input(metrics, board.inputs);
  return metrics;
}

bool lacks_reply(const ModelResults& model, std::size_t example) {
  const Outcome& outcome = model.outcomes.at(example);
  return is_model_address(model.name) && outcome.scores.contains(kUnscored) && (outcome.is_cut_off || outcome.text.empty());
}

MetricChanges changes_beside_main(const ModelResults& before, const ModelResults& after,
                                  const std::function<bool(const Metric&)>& counts) {
  MetricChanges changes;
  for (std::size_t i = 1; i < after.metrics.size(); ++i) {
    if (counts(after.metrics[i]) && is_comparable(after.metrics[i].name, before, after)) {
      changes.push_back(MetricChange::between(before, after, i));
    }
  }
  return changes;
}

}  // namespace

bool is_comparable(std::string_view metric, const ModelResults& a, const ModelResults& b) {
  const bool is_per_token = traits_of(metric, TaskKind::kText).basis == MetricBasis::kTokenLoss;
  return !is_per_token || std::ranges::equal(a.outcomes, b.outcomes, {}, &Outcome::tokens, &Outcome::tokens);
}

const Metric* response_metric(const ModelResults& model, TaskKind kind) {
  const auto is_of_responses = [kind](const Metric& metric) {
    const bool is_label_accuracy = kind == TaskKind::kLabels && metric.name == "accuracy";
    const bool is_overlap = metric.name.ends_with("_match") || metric.name == "token_f1" || metric.name == "field_recall" ||
                            metric.name == kCharacterErrorRate;
    const bool is_of_calls = metric.name == "argument_recall" || metric.name == "right_tool";
    return !metric.direction && (is_label_accuracy || is_overlap || is_of_calls || is_column_score(metric.name));
  };
  const auto found = std::ranges::find_if(model.metrics, is_of_responses);
  return found == model.metrics.end() ? nullptr : &*found;
}

bool Scoreboard::is_prose() const {
  const Metric* metric = response_metric(models.front(), kind);
  if (metric == nullptr) {
    return false;
  }
  if (metric->name.ends_with("token_f1")) {
    return true;
  }
  if (table != nullptr) {
    return !has_exact_answers && table->table.outputs_of_kind(ColumnKind::kProse).size() == table->table.outputs.size();
  }
  return has_exact_answers && metric->name == "exact_match" && std::ranges::all_of(models, has_unmatched_sentences);
}

std::optional<Metric> Scoreboard::metric_of(std::span<const Outcome> outcomes, std::string_view name) const {
  if (outcomes.empty()) {
    return std::nullopt;
  }
  const std::vector<Metric> metrics = metrics_by_input(*this, outcomes);
  const Metric* metric = find_metric(metrics, name);
  return metric == nullptr ? std::nullopt : std::optional(*metric);
}

bool Scoreboard::judges_responses(const Metric& metric) const {
  const MetricBasis basis = traits_of(metric.name, kind).basis;
  return (basis == MetricBasis::kResponses || basis == MetricBasis::kSpelling) && metric_judges(*this, metric);
}

MetricChange Scoreboard::main_change(std::size_t from, std::size_t to) const {
  if (details.beside_start != nullptr) {
    MetricChange change = details.beside_start->scoreboard().main_change(0, 1);
    change.after = &models[to].metrics.at(0);
    return change;
  }
  return MetricChange::between(models[from], models[to], /*metric=*/0);
}

MetricChanges Scoreboard::other_changes(std::size_t from, std::size_t to) const {
  const std::shared_ptr<const ModelResults> tied = with_missing_replies_tied(from, to);
  const ModelResults& before = tied != nullptr ? *tied : models[from];
  MetricChanges changes = changes_beside_main(before, models[to], std::bind_front(metric_judges, std::cref(*this)));
  for (MetricChange& change : changes) {
    change.tied = tied;
  }
  if (checks[from] != nullptr && checks[to] != nullptr) {
    MetricChanges faults = new_style_faults(*checks[from], *checks[to]);
    if (is_model_address(models[to].name)) {
      std::erase_if(faults, [&](const MetricChange& fault) { return fault.after == &checks[to]->style.cut_off; });
    }
    std::ranges::move(faults, std::back_inserter(changes));
  }
  return changes;
}

ModelResults Scoreboard::with_ties(std::size_t from, std::size_t to, const ExampleMarks& ties) const {
  ModelResults tied = models[from];
  for (std::size_t i = 0; i < ties.size(); ++i) {
    if (ties[i]) {
      tied.outcomes[i] = models[to].outcomes[i];
    }
  }
  const std::vector<Metric> metrics = metrics_by_input(*this, tied.outcomes);
  for (std::size_t i = 0; i < tied.metrics.size(); ++i) {
    const Metric* found = find_metric(metrics, tied.metrics[i].name);
    tied.metrics[i] = found != nullptr ? *found : models[to].metrics.at(i);
  }
  return tied;
}

std::shared_ptr<const ModelResults> Scoreboard::with_missing_replies_tied(std::size_t from, std::size_t to) const {
  ExampleMarks missing;
  for (std::size_t i = 0; i < models[to].outcomes.size(); ++i) {
    missing.push_back(lacks_reply(models[from], i) || lacks_reply(models[to], i));
  }
  return std::ranges::count(missing, true) > 0 ? std::make_shared<const ModelResults>(with_ties(from, to, missing)) : nullptr;
}

// The measures of the responses decide, if they agree, where the main metric cannot tell or only compares likelihoods. A tie is
// broken by any measure.
MetricChange Scoreboard::deciding_change(std::size_t from, std::size_t to) const {
  MetricChange lead = main_change(from, to);
  MetricChanges changes = changes_beside_main(models[from], models[to], std::bind_front(&Scoreboard::judges_responses, this));
  if (lead.is_significant()) {
    if (judges_responses(*lead.after) || !disagree(lead, changes)) {
      return lead;
    }
  } else if (lead.difference.value == 0 && std::ranges::none_of(changes, &MetricChange::is_significant)) {
    changes = changes_beside_main(models[from], models[to], [](const Metric& metric) { return !is_column_score(metric.name); });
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

std::size_t Scoreboard::baseline_model() const {
  return details.are_rivals ? ranking().at(1) : 0;
}

}  // namespace rhea
