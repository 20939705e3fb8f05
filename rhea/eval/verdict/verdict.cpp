#include "rhea/eval/verdict/verdict.h"

#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/invalid_examples.h"
#include "rhea/eval/verdict/metric_traits.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

std::string change_in_words(const MetricChange& change, TaskKind kind) {
  return fmt::format("Its {} is {}: {} instead of {}{}", traits_of(change.after->name, kind).label, name_of(change.trend),
                     number_text(*change.after), number_text(*change.before), change.remark());
}

// What merely follows the main score is no news.
void add_changes(const Scoreboard& board, Verdict& verdict) {
  MetricChanges worse = {verdict.main};
  if (verdict.main.trend != Trend::kWorse) {
    worse = with_trend(verdict.others, Trend::kWorse);
  }
  for (const MetricChange& change : worse) {
    verdict.findings.push_back({FindingKind::kWorseMeasure, FindingLevel::kHarm, change_in_words(change, board.kind)});
  }
  const MetricChanges better = with_trend(verdict.others, Trend::kBetter);
  if (verdict.main.trend != Trend::kBetter && !better.empty()) {
    verdict.findings.push_back({FindingKind::kBetterMeasure, FindingLevel::kNote, change_in_words(better.front(), board.kind)});
  }
}

Metric share_with_right_field(const Scoreboard& board, const std::string& name, std::span<const Outcome> outcomes) {
  const auto is_asked = [&name](const FieldOutcome& field) { return field.name == name && !field.expected.empty(); };
  const auto is_wrong = [&](const FieldOutcome& field) { return is_asked(field) && field.expected != field.predicted; };
  Metric metric = share_metric(name, outcomes, [&](const Outcome& outcome) {
    return std::ranges::any_of(outcome.fields, is_asked) && std::ranges::none_of(outcome.fields, is_wrong);
  });
  count_by_input({&metric, 1}, board.inputs);
  return metric;
}

// The columns of a table have metrics of their own. The fields of other answers are judged here.
void add_lost_fields(const Scoreboard& board, Verdict& verdict) {
  if (board.table != nullptr || verdict.has(FindingLevel::kHarm)) {
    return;
  }
  const std::shared_ptr<const ModelResults> tied = board.with_missing_replies_tied(verdict.baseline, verdict.model);
  const ModelResults& baseline = tied != nullptr ? *tied : board.models[verdict.baseline];
  for (const FieldCounts& counts : counts_by_field(baseline.outcomes)) {
    if (counts.correct == 0) {
      continue;
    }
    const Metric before = share_with_right_field(board, counts.name, baseline.outcomes);
    const Metric after = share_with_right_field(board, counts.name, board.models[verdict.model].outcomes);
    MetricChange change = MetricChange::between(before, after);
    change.tied = tied;
    if (change.trend == Trend::kWorse) {
      verdict.findings.push_back({FindingKind::kWorseMeasure, FindingLevel::kHarm,
                                  fmt::format("Its share of answers with the right {:?} is worse: {} instead of {}{}",
                                              counts.name, number_text(after), number_text(before), change.remark())});
    }
  }
}

Finding unbeaten_finding(const TrivialBaseline& baseline, TaskKind kind) {
  const std::string label = traits_of(baseline.own->name, kind).label;
  std::string text = fmt::format("Its {} ({}) does not clearly beat a trivial baseline: {} ({})", label,
                                 number_text(*baseline.own), baseline.name(), number_text(baseline.metric));
  if (baseline.own->is_fraction && baseline.own->value == 0) {
    text = fmt::format("Its {} is 0 %", label);
  }
  return {FindingKind::kTrivialBaseline, FindingLevel::kDoubt, text};
}

// No constant answer earns a low loss, so a likelihood of texts needs no such baseline.
void add_trivial_finding(const Scoreboard& board, Verdict& verdict) {
  std::vector<TrivialBaseline> unbeaten = verdict.trivial;
  std::erase_if(unbeaten, std::mem_fn(&TrivialBaseline::is_passed));
  if (!unbeaten.empty()) {
    // The margins of different metrics are in different units, and the main one comes first.
    std::erase_if(unbeaten, [own = unbeaten.front().own](const TrivialBaseline& each) { return each.own != own; });
    verdict.findings.push_back(unbeaten_finding(*std::ranges::min_element(unbeaten, {}, &TrivialBaseline::margin), board.kind));
  }
  const bool needs_one = board.kind != TaskKind::kText && board.kind != TaskKind::kCompletion;
  if (needs_one && verdict.trivial.empty() && verdict.main.trend == Trend::kBetter) {
    verdict.findings.push_back({.text = "No trivial baseline was measured, so a constant answer may score as much"});
  }
}

// A model that looks may still match no caption or row exactly, so partial credit counts too.
void add_shuffled_pictures(const Scoreboard& board, Verdict& verdict) {
  const ModelResults& model = board.models[verdict.model];
  std::optional<Finding> finding;
  for (const Metric* own : {response_metric(model, board.kind), find_metric(model.metrics, kCharacterErrorRate),
                            find_metric(model.metrics, "field_recall"), find_metric(model.metrics, "token_f1")}) {
    const std::optional<Metric> control = own != nullptr ? board.metric_of(board.details.shuffled, own->name) : std::nullopt;
    if (!control) {
      continue;
    }
    const std::string scores = fmt::format("with shuffled ones, its {} is {} instead of {}",
                                           traits_of(own->name, board.kind).label, number_text(*control), number_text(*own));
    if (MetricChange::between(*control, *own).trend == Trend::kBetter) {
      finding = {FindingKind::kPictures, FindingLevel::kNote, "It looks at the pictures: " + scores};
      break;
    }
    if (!finding) {
      finding = {FindingKind::kPictures, FindingLevel::kDoubt, "It does not clearly depend on the pictures: " + scores};
    }
  }
  if (finding) {
    verdict.findings.push_back(*finding);
  }
}

void add_guessed_kind(const Scoreboard& board, Verdict& verdict) {
  if (board.table == nullptr || verdict.main.trend == Trend::kBetter) {
    return;
  }
  for (const auto& [name, rule] : board.table->table.rules) {
    if (!rule.is_declared && can_forgive(rule.kind)) {
      verdict.findings.push_back(
          {FindingKind::kWording, FindingLevel::kNote,
           fmt::format("The column {0:?} must match literally. To score it by its kind, list {0}={1} in dataset.output_kinds",
                       name, name_of(rule.kind))});
      return;
    }
  }
}

// A check has found that its low score comes from cut-off responses.
bool is_held_back_by_limit(const Scoreboard& board) {
  return std::ranges::count(board.details.findings, FindingKind::kUnanswered, &Finding::kind) > 0;
}

Standing standing_of(const Scoreboard& board, const Verdict& verdict) {
  if (board.models.size() == 1 && board.details.beside_start == nullptr) {
    return Standing::kScored;
  }
  const bool has_gain = verdict.main.trend == Trend::kBetter;
  if (verdict.has(FindingLevel::kHarm)) {
    const auto writes_better = [&board](const MetricChange& change) {
      return change.trend == Trend::kBetter && board.judges_responses(*change.after);
    };
    const bool has_lost = verdict.main.trend == Trend::kWorse;
    const bool has_any_gain = has_gain || std::ranges::any_of(verdict.others, writes_better);
    return board.details.are_rivals || (has_any_gain && !has_lost) ? Standing::kMixed : Standing::kWorse;
  }
  if (!has_gain) {
    return Standing::kUnclear;
  }
  return verdict.has(FindingLevel::kDoubt) ? Standing::kUnproven : Standing::kBetter;
}

}  // namespace

std::string_view name_of(FindingLevel level) {
  constexpr std::array kNames = {"harm", "doubt", "note"};
  return kNames.at(static_cast<std::size_t>(level));
}

std::string_view name_of(FindingKind kind) {
  constexpr std::array kNames = {"forgetting", "parent_task", "mixed_in_texts", "worse_measure",
                                 "overlap",    "pictures",    "resolution",     "trivial_baseline",
                                 "unanswered", "wording",     "better_measure", "not_measured"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::string_view name_of(Standing standing) {
  constexpr std::array kNames = {"better", "unproven", "unclear", "mixed", "worse", "scored"};
  return kNames.at(static_cast<std::size_t>(standing));
}

bool Verdict::has(FindingLevel level) const {
  return std::ranges::count(findings, level, &Finding::level) > 0;
}

const TrivialBaseline* Verdict::best_trivial() const {
  if (trivial.empty() || trivial.front().own != main.after) {
    return nullptr;
  }
  const auto end = std::ranges::find_if(trivial, [this](const TrivialBaseline& each) { return each.own != main.after; });
  return &*std::ranges::min_element(trivial.begin(), end, {}, &TrivialBaseline::margin);
}

Verdict verdict_of(const Scoreboard& board) {
  Verdict verdict{.model = board.judged_model(), .baseline = board.baseline_model(), .findings = board.details.findings};
  verdict.main = board.main_change(verdict.baseline, verdict.model);
  verdict.others = board.other_changes(verdict.baseline, verdict.model);
  verdict.trivial = trivial_baselines(board, verdict.model, verdict.main.trend == Trend::kBetter);
  if (!is_held_back_by_limit(board)) {
    add_changes(board, verdict);
    add_lost_fields(board, verdict);
    add_trivial_finding(board, verdict);
  }
  add_shuffled_pictures(board, verdict);
  add_invalid_examples(board, verdict);
  add_guessed_kind(board, verdict);
  if (const GeneralAnswers& general = board.details.general; general.were_asked()) {
    verdict.findings.push_back(general.finding());
  }
  if (board.is_prose()) {
    verdict.findings.push_back({FindingKind::kWording, FindingLevel::kNote, "Word overlap does not check facts"});
  }
  std::ranges::stable_sort(verdict.findings, {}, [](const Finding& finding) { return std::pair(finding.level, finding.kind); });
  verdict.standing = standing_of(board, verdict);
  return verdict;
}

}  // namespace rhea
