#include "rhea/eval/scores/verdict.h"

#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/table_decoding.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>

namespace rhea {
namespace {

using MetricChanges = std::vector<MetricChange>;

MetricChanges changes_in(const std::vector<std::string>& names, const ModelResults& before, const ModelResults& after) {
  MetricChanges changes;
  for (const std::string& name : names) {
    const Metric* metric = find_metric(after.metrics, name);
    const bool is_new = metric != nullptr && std::ranges::count(changes, metric, &MetricChange::after) == 0;
    if (is_new && metric != &after.metrics.front() && is_comparable(name, before, after)) {
      changes.push_back(MetricChange::between(*find_metric(before.metrics, name), *metric));
    }
  }
  return changes;
}

MetricChanges with_trend(MetricChanges changes, Trend trend) {
  std::erase_if(changes, [trend](const MetricChange& change) { return change.trend != trend; });
  return changes;
}

std::string listed_changes(const MetricChanges& changes) {
  constexpr std::size_t kMost = 3;
  std::vector<std::string> clauses;
  for (const MetricChange& change : std::span(changes).first(std::min(kMost, changes.size()))) {
    clauses.push_back(change.text());
  }
  if (changes.size() > kMost) {
    clauses.push_back(fmt::format("likewise for {} more", changes.size() - kMost));
  }
  return fmt::to_string(fmt::join(clauses, ", and "));
}

// Continues a sentence about `lead` with the changes that contradict it, or that decide what it leaves open.
std::string further_changes(const MetricChange& lead, const MetricChanges& others) {
  std::string text;
  for (const Trend trend : {Trend::kBetter, Trend::kWorse}) {
    if (const MetricChanges changes = with_trend(others, trend); trend != lead.trend && !changes.empty()) {
      text += (lead.is_significant() || !text.empty() ? ", but " : ", and ") + listed_changes(changes);
    }
  }
  return text;
}

bool disagree(const MetricChange& lead, MetricChanges others) {
  others.push_back(lead);
  return !with_trend(others, Trend::kBetter).empty() && !with_trend(others, Trend::kWorse).empty();
}

std::string disagreement_prefix(const MetricChange& lead, const MetricChanges& others) {
  return disagree(lead, others) ? "the measures disagree: " : "";
}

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

// Returns the error of a constant guess, unless the primary metric is clearly better.
const Metric* unbeaten_constant(const std::vector<Metric>& metrics) {
  const std::string& primary = metrics.front().name;
  const Metric* constant = find_metric(metrics, primary.substr(0, primary.rfind('.')) + ".constant_error");
  const bool is_beaten = constant == nullptr || MetricChange::between(*constant, metrics.front()).trend == Trend::kBetter;
  return is_beaten ? nullptr : constant;
}

std::string literal_matches_text(const TableSpec& table, const ModelResults& model) {
  constexpr std::size_t kMost = 8;
  std::multimap<double, std::string> by_match;
  for (const OutputColumn& column : table.outputs) {
    if (const Metric* match = find_metric(model.metrics, column.name + kLiteralMatch)) {
      by_match.emplace(match->value, column.name + " " + number_text(*match));
    }
  }
  std::vector<std::string> parts;
  for (const auto& [match, text] : by_match) {
    if (parts.size() == kMost && by_match.size() > kMost + 1) {
      parts.push_back(fmt::format("and {} more with at least {:.1f} %", by_match.size() - kMost, 100 * match));
      break;
    }
    parts.push_back(text);
  }
  return parts.empty() ? "" : fmt::format(". Literal match by column: {}", fmt::join(parts, ", "));
}

// The responses depend on their prompts if any of these metrics beats its control. A score of 0 % has earned nothing.
std::string control_sentence(const std::vector<std::string>& names, const ModelResults& model, const ResponseChecks& checks) {
  MetricChanges gains;
  for (const std::string& name : names) {
    const Metric* own = find_metric(model.metrics, name);
    const Metric* control = checks.control(name);
    if (own != nullptr && control != nullptr && (own->value != 0 || !own->is_fraction)) {
      gains.push_back(MetricChange::between(*control, *own));
    }
  }
  if (gains.empty()) {
    return {};
  }
  const MetricChange& gain = gains.front();
  const std::string own = fmt::format("{} ({})", gain.after->name, number_text(*gain.after));
  if (with_trend(gains, Trend::kBetter).empty()) {
    return fmt::format(". But {} does not clearly beat what form alone earns ({})", own, number_text(*gain.before));
  }
  const bool is_telling = gain.after->name.ends_with("token_f1") || gain.trend != Trend::kBetter;
  return is_telling ? fmt::format(". Form alone earns {}, against the model's {}", number_text(*gain.before), own) : "";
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

const char* lead_phrase(Trend trend, bool is_disputed) {
  switch (trend) {
    case Trend::kUntested: return "but no test was possible against";
    case Trend::kWithinNoise: return "but is within noise of";
    default: return is_disputed ? "ahead of" : "and beats";
  }
}

}  // namespace

std::string_view name_of(Trend trend) {
  constexpr std::array kNames = {"not tested", "within noise", "better", "worse"};
  return kNames.at(static_cast<std::size_t>(trend));
}

MetricChange MetricChange::between(const Metric& before, const Metric& after) {
  MetricChange change{.before = &before, .after = &after, .difference = paired_difference(before, after)};
  if (!std::isfinite(change.difference.standard_error)) {
    change.trend = Trend::kUntested;
  } else if (change.difference.is_within_noise) {
    change.trend = Trend::kWithinNoise;
  } else {
    change.trend = (change.difference.value > 0) == after.higher_is_better() ? Trend::kBetter : Trend::kWorse;
  }
  return change;
}

std::string MetricChange::text() const {
  return fmt::format("{} is {} ({} against {})", after->name, name_of(trend), number_text(*after), number_text(*before));
}

bool is_comparable(std::string_view metric, const ModelResults& a, const ModelResults& b) {
  const bool is_per_token = metric == "loss" || metric == "chosen_loss" || metric == "perplexity";
  return !is_per_token || std::ranges::equal(a.outcomes, b.outcomes, {}, &Outcome::tokens, &Outcome::tokens);
}

const Metric* response_metric(const ModelResults& model, TaskKind kind) {
  const auto is_of_responses = [kind](const Metric& metric) {
    const bool is_label_accuracy = kind == TaskKind::kLabels && metric.name == "accuracy";
    const bool is_overlap = metric.name.ends_with("_match") || metric.name == "token_f1";
    return !metric.direction && (is_label_accuracy || is_overlap || is_column_score(metric.name));
  };
  const auto found = std::ranges::find_if(model.metrics, is_of_responses);
  return found == model.metrics.end() ? nullptr : &*found;
}

bool Results::is_prose() const {
  const Metric* metric = response_metric(models_.at(0), kind_);
  if (metric == nullptr) {
    return false;
  }
  if (metric->name.ends_with("token_f1")) {
    return true;
  }
  if (table_ != nullptr) {
    return !has_exact_answers_ && table_->table.outputs_of_kind(ColumnKind::kProse).size() == table_->table.outputs.size();
  }
  return has_exact_answers_ && metric->name == "exact_match" && std::ranges::all_of(models_, has_unmatched_sentences);
}

std::vector<MetricChange> Results::response_changes(std::size_t from, std::size_t to) const {
  std::vector<std::string> names;
  if (const Metric* metric = response_metric(models_[to], kind_)) {
    names = {metric->name, "macro_f1", "right_tool"};
    if (metric->name == "token_f1") {
      names.emplace_back("exact_match");
    }
  }
  if (table_ != nullptr) {
    std::ranges::move(judging_column_metrics(table_->table), std::back_inserter(names));
  }
  return changes_in(names, models_[from], models_[to]);
}

// A recipe with another objective is free to raise the loss.
std::vector<MetricChange> Results::other_changes(std::size_t from, std::size_t to) const {
  const ModelResults& model = models_[to];
  MetricChanges changes = response_changes(from, to);
  if (checks_[from] != nullptr && checks_[to] != nullptr) {
    std::ranges::move(new_style_faults(*checks_[from], *checks_[to]), std::back_inserter(changes));
  }
  std::vector<std::string> names;
  if (model.metrics.front().name == "exact_match") {
    names.emplace_back("token_f1");
  }
  if (response_metric(model, kind_) == &model.metrics.front()) {
    names.emplace_back("loss");
  }
  std::ranges::move(changes_in(names, models_[from], model), std::back_inserter(changes));
  return changes;
}

std::string Results::baseline_clause(std::size_t model) const {
  const auto& [name, outcomes, metrics] = models_[model];
  if (kind_ == TaskKind::kLabels && std::ranges::count(outcomes, true, &Outcome::correct) <= majority_baseline(outcomes).count) {
    return ", but not above the majority baseline";
  }
  if (const Metric* constant = unbeaten_constant(metrics)) {
    return fmt::format(", but not clearly better than a constant guess ({})", number_text(*constant));
  }
  const std::optional<Metric> nearest = nearest_metric();
  if (nearest && nearest->higher_is_better() && nearest->value > metrics.front().value) {
    return fmt::format(", but not above copying the nearest training example ({})", number_text(*nearest));
  }
  return {};
}

std::string Results::notes_on(std::size_t model) const {
  const Metric* metric = response_metric(models_[model], kind_);
  if (metric == nullptr) {
    return {};
  }
  std::vector<std::string> names = {metric->name, "right_tool"};
  if (table_ != nullptr) {
    std::ranges::move(judging_column_metrics(table_->table), std::back_inserter(names));
  }
  if (metric->name == "exact_match") {
    names.emplace_back("token_f1");
  }
  std::string text = checks_[model] != nullptr ? control_sentence(names, models_[model], *checks_[model]) : "";
  if (is_prose()) {
    text += ". Word overlap does not check facts";
  }
  return table_ != nullptr ? text + literal_matches_text(table_->table, models_[model]) : text;
}

std::string Results::verdict() const {
  const std::size_t last = models_.size() - 1;
  const MetricChange lead = MetricChange::between(models_.at(0).metrics.at(0), models_[last].metrics.at(0));
  MetricChanges others = other_changes(0, last);
  if (const GeneralAnswers& general = details().general; general.is_warning()) {
    others.insert(others.begin(), MetricChange::between(general.before, general.after));
  }
  const std::string further = further_changes(lead, others);
  if (models_[last].outcomes.size() == 1) {
    return "one example cannot tell" + further;
  }
  std::string text = disagreement_prefix(lead, others) + lead.text() + baseline_clause(last);
  const auto written = std::ranges::find(others, response_metric(models_[last], kind_), &MetricChange::after);
  if (written != others.end() && (!written->is_significant() || written->trend == lead.trend)) {
    text += ", and " + written->text();
  }
  return text + further + notes_on(last);
}

// The measures of the responses decide, if they agree, where the primary metric cannot tell or only compares likelihoods. A tie
// is broken by any measure.
MetricChange Results::deciding_change(std::size_t from, std::size_t to) const {
  const MetricChange lead = MetricChange::between(models_[from].metrics.at(0), models_[to].metrics.at(0));
  MetricChanges changes = response_changes(from, to);
  if (lead.is_significant()) {
    const bool is_likelihood = kind_ == TaskKind::kPreference || lead.after->name == "kl";
    if (!is_likelihood || !disagree(lead, changes)) {
      return lead;
    }
  } else if (lead.difference.value == 0 && std::ranges::none_of(changes, &MetricChange::is_significant)) {
    changes = changes_in({"exact_match", "token_f1", "loss"}, models_[from], models_[to]);
  }
  const auto first = std::ranges::find_if(changes, &MetricChange::is_significant);
  return first != changes.end() && !disagree(*first, changes) ? *first : lead;
}

std::vector<std::size_t> Results::ranking() const {
  std::vector<std::size_t> order(models_.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [this](std::size_t model) { return rank_of_value(models_[model].metrics.at(0)); });
  for (auto place = order.begin(); place != order.end(); ++place) {
    for (auto rival = place + 1; rival != order.end(); ++rival) {
      if (deciding_change(*place, *rival).trend == Trend::kBetter) {
        std::rotate(place, rival, rival + 1);
      }
    }
  }
  return order;
}

std::string Results::ranking_verdict() const {
  const std::vector<std::size_t> order = ranking();
  const ModelResults& best = models_[order.at(0)];
  const ModelResults& second = models_[order.at(1)];
  const MetricChange lead = deciding_change(order[1], order[0]);
  const MetricChange primary = MetricChange::between(second.metrics.front(), best.metrics.front());
  MetricChanges others = other_changes(order[1], order[0]);
  others.push_back(primary);
  const Metric& metric = *lead.after;
  std::string text = disagreement_prefix(lead, others);
  if (lead.difference.value == 0) {
    text += fmt::format("{} and {} tie for the best {} ({})", best.name, second.name, metric.name, number_text(metric));
  } else if (rank_of_value(metric) > rank_of_value(*lead.before)) {  // the comparisons of three models can form a circle
    text += fmt::format("no model is clearly the best. For {} against {}, {}", best.name, second.name, lead.text());
  } else {
    text += fmt::format("{} has the best {} ({}), {} the second, {} ({}): {}", best.name, metric.name, number_text(metric),
                        lead_phrase(lead.trend, !text.empty()), second.name, number_text(*lead.before),
                        difference_text(metric, lead.difference));
  }
  if (lead.after == primary.after) {
    text += baseline_clause(order[0]);
  } else if (!primary.is_significant()) {
    text += ", while " + primary.text();
  }
  return text + further_changes(lead, others) + notes_on(order[0]);
}

}  // namespace rhea
