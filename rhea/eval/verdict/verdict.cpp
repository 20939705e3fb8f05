#include "rhea/eval/verdict/verdict.h"

#include "rhea/core/model_address.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/invalid_examples.h"
#include "rhea/eval/verdict/subset.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// Among many measures, one is often worse by chance.
MetricChanges clear_harms(const MetricChanges& changes) {
  MetricChanges harms = with_trend(changes, Trend::kWorse);
  std::erase_if(harms, [&changes](const MetricChange& harm) {
    PairedExamples examples = harm.examples;
    examples.tests = changes.size();
    return MetricChange::between(*harm.before, *harm.after, examples).trend != Trend::kWorse;
  });
  return harms;
}

// What merely follows the main score is no news.
void add_changes(const Scoreboard& board, const MetricChanges& others, Verdict& verdict) {
  for (const MetricChange& change : verdict.main.trend == Trend::kWorse ? MetricChanges{verdict.main} : clear_harms(others)) {
    verdict.findings.push_back({FindingKind::kWorseMeasure, FindingLevel::kHarm, "Its " + change.text(board.kind)});
  }
  const MetricChanges better = with_trend(others, Trend::kBetter);
  if (verdict.main.trend != Trend::kBetter && !better.empty()) {
    verdict.findings.push_back({FindingKind::kBetterMeasure, FindingLevel::kNote, "Its " + better.front().text(board.kind)});
  }
}

Metric share_with_right_field(const Scoreboard& board, const std::string& name, std::span<const Outcome> outcomes) {
  const auto is_asked = [&name](const FieldOutcome& field) { return field.name == name && !field.expected.empty(); };
  const auto is_wrong = [&](const FieldOutcome& field) { return is_asked(field) && field.expected != field.predicted; };
  Metric metric = share_metric("field_recall", outcomes, [&](const Outcome& outcome) {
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
  const std::vector<Outcome>& other = board.models[verdict.other].outcomes;
  const auto fields = counts_by_field(other);
  for (const FieldCounts& counts : fields) {
    const Metric before = share_with_right_field(board, counts.name, other);
    const Metric after = share_with_right_field(board, counts.name, board.models[verdict.model].outcomes);
    if (MetricChange::between(before, after, {.inputs = board.inputs, .tests = fields.size()}).trend == Trend::kWorse &&
        MetricChange::between(before, after, {board.inputs}).with_tolerance().trend == Trend::kWorse) {
      verdict.findings.push_back({FindingKind::kWorseMeasure, FindingLevel::kHarm,
                                  fmt::format("Its share of answers with the right {:?} is worse: {} instead of {}", counts.name,
                                              number_text(after), number_text(before))});
    }
  }
}

// A reply in another form, or one with a null reward, still shows what the model gets wrong.
ExampleMarks find_missing_replies(const Scoreboard& board, const Verdict& verdict) {
  ExampleMarks missing(board.models.front().outcomes.size());
  for (const ModelResults* model : {&board.models[verdict.other], &board.models[verdict.model]}) {
    for (std::size_t i = 0; is_model_address(model->name) && i < missing.size(); ++i) {
      const Outcome& outcome = model->outcomes[i];
      missing[i] = missing[i] || outcome.is_cut_off || (outcome.scores.contains(kUnscored) && outcome.text.empty());
    }
  }
  return missing;
}

// Adds the findings of the other measures, from the examples that have replies. Tells whether one of the responses is better.
bool weigh_other_measures(const Scoreboard& all, Verdict& verdict) {
  const ExampleMarks missing = find_missing_replies(all, verdict);
  const auto replies = std::ranges::count(missing, false);
  std::optional<Subset> subset;
  if (replies == 0) {
    return false;
  }
  const Scoreboard board = replies < std::ssize(missing) ? subset.emplace(all, missing).board() : all;
  const MetricChanges others = board.other_changes(verdict.other, verdict.model);
  const std::size_t first = verdict.findings.size();
  add_changes(board, others, verdict);
  add_lost_fields(board, verdict);
  for (Finding& finding : std::span(verdict.findings).subspan(first)) {
    finding.text +=
        subset && verdict.main.trend != Trend::kWorse ? fmt::format(", on the {} examples with replies", replies) : "";
  }
  return std::ranges::any_of(with_trend(others, Trend::kBetter),
                             [&board](const MetricChange& change) { return board.judges_responses(*change.after); });
}

// Returns null if the first checks are of another metric.
const BaselineCheck* strongest_for(std::span<const BaselineCheck> checks, const Metric* own) {
  const auto end = std::ranges::find_if(checks, [own](const BaselineCheck& each) { return each.own != own; });
  return end == checks.begin() ? nullptr : &*std::ranges::min_element(checks.begin(), end, {}, &BaselineCheck::margin);
}

// No constant answer earns a low loss, so a likelihood of texts needs no baseline.
void add_unbeaten_baseline(const Scoreboard& board, Verdict& verdict) {
  std::vector<BaselineCheck> unbeaten = verdict.baselines;
  std::erase_if(unbeaten, std::mem_fn(&BaselineCheck::is_passed));
  if (!unbeaten.empty()) {
    const BaselineCheck& baseline = *strongest_for(unbeaten, unbeaten.front().own);
    const std::string label = traits_of(baseline.own->name, board.kind).label;
    std::string text = fmt::format("Its {} ({}) does not clearly beat a baseline: {} ({})", label, number_text(*baseline.own),
                                   baseline.name(), number_text(baseline.metric));
    if (baseline.own->is_fraction && baseline.own->value == 0) {
      text = fmt::format("Its {} is 0 %", label);
    }
    verdict.findings.push_back({FindingKind::kTrivialBaseline, FindingLevel::kDoubt, text});
  }
  const bool needs_one = board.kind != TaskKind::kText && board.kind != TaskKind::kCompletion;
  if (needs_one && verdict.baselines.empty() && verdict.main.trend == Trend::kBetter) {
    verdict.findings.push_back({.text = "No baseline was measured, so a constant answer may score as much"});
  }
}

// A model that looks may still match no caption or row exactly, so partial credit counts too.
void add_shuffled_pictures(const Scoreboard& board, Verdict& verdict) {
  std::optional<Finding> finding;
  for (const Metric& own : board.models[verdict.model].metrics) {
    const MetricTraits traits = traits_of(own.name, board.kind);
    const std::optional<Metric> shuffled =
        traits.grades_responses ? board.metric_of(board.details.shuffled, own.name) : std::nullopt;
    if (!shuffled) {
      continue;
    }
    const std::string scores =
        fmt::format("with shuffled ones, its {} is {} instead of {}", traits.label, number_text(*shuffled), number_text(own));
    if (MetricChange::between(*shuffled, own, {board.inputs, board.details.shuffled, board.models[verdict.model].outcomes})
            .trend == Trend::kBetter) {
      finding = {FindingKind::kPictures, FindingLevel::kNote, "It looks at the pictures: " + scores};
      break;
    }
    finding = finding.value_or(
        Finding{FindingKind::kPictures, FindingLevel::kDoubt, "It does not clearly depend on the pictures: " + scores});
  }
  if (finding) {
    verdict.findings.push_back(*finding);
  }
}

void add_guessed_kind(const Scoreboard& board, Verdict& verdict) {
  if (board.table == nullptr || verdict.main.trend == Trend::kBetter) {
    return;
  }
  std::vector<std::string> kinds;
  bool has_guess = false;
  for (const auto& [name, rule] : board.table->table.rules) {
    if (rule.is_declared || can_forgive(rule.kind)) {
      kinds.push_back(fmt::format("{}={}", name, name_of(rule.kind)));
      has_guess = has_guess || !rule.is_declared;
    }
  }
  if (has_guess) {
    const std::string setting =
        columns_setting("dataset.output_kinds", std::vector<std::string_view>(kinds.begin(), kinds.end()));
    verdict.findings.push_back({FindingKind::kWording, FindingLevel::kNote,
                                "Cells must match literally. To score the columns by their kinds, add " + setting});
  }
}

// The test is over examples, so it says nothing about what another seed would reach.
void add_seeds(const Scoreboard& board, Verdict& verdict) {
  const std::map<std::size_t, SeededTraining>& trainings = board.details.trainings;
  if (!trainings.contains(verdict.model) || !trainings.contains(verdict.other)) {
    return;
  }
  const SeededTraining& own = trainings.at(verdict.model);
  const SeededTraining& other = trainings.at(verdict.other);
  if (own.settings == other.settings && own.seed != other.seed) {
    verdict.findings.push_back(
        {.kind = FindingKind::kSeeds, .text = "The runs differ only in debug.seed, so neither is trained better"});
  } else if (own.settings != other.settings && own.is_from_scratch && other.is_from_scratch) {
    verdict.findings.push_back({.kind = FindingKind::kSeeds,
                                .level = FindingLevel::kNote,
                                .text = "Another seed may change this. To compare settings, give rhea report two seeds of each"});
  }
}

// A check has found that its low score comes from cut-off responses.
bool is_held_back_by_limit(const Scoreboard& board) {
  return std::ranges::count(board.details.findings, FindingKind::kUnanswered, &Finding::kind) > 0;
}

Standing standing_of(const Scoreboard& board, const Verdict& verdict, bool has_other_gain) {
  if (board.details.is_training_data || (board.models.size() == 1 && board.details.beside_start == nullptr)) {
    return Standing::kScored;
  }
  const bool has_gain = verdict.main.trend == Trend::kBetter;
  if (verdict.has(FindingLevel::kHarm)) {
    const bool has_any_gain = has_gain || (has_other_gain && verdict.main.trend != Trend::kWorse);
    return board.details.are_rivals || has_any_gain ? Standing::kMixed : Standing::kWorse;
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
  constexpr std::array kNames = {"forgetting",           "parent_task", "mixed_in_texts", "worse_measure", "overlap",
                                 "predicted_references", "pictures",    "resolution",     "seeds",         "trivial_baseline",
                                 "unanswered",           "wording",     "better_measure", "not_measured"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::string_view name_of(Standing standing) {
  constexpr std::array kNames = {"better", "unproven", "unclear", "mixed", "worse", "scored"};
  return kNames.at(static_cast<std::size_t>(standing));
}

bool Verdict::has(FindingLevel level) const {
  return std::ranges::count(findings, level, &Finding::level) > 0;
}

const BaselineCheck* Verdict::best_baseline() const {
  return strongest_for(baselines, main.after);
}

Verdict verdict_of(const Scoreboard& board) {
  Verdict verdict{.model = board.judged_model(), .other = board.other_model(), .findings = board.details.findings};
  verdict.main = board.main_change(verdict.other, verdict.model);
  verdict.baselines = check_baselines(board, verdict.model, verdict.main.trend == Trend::kBetter);
  bool has_other_gain = false;
  if (!is_held_back_by_limit(board)) {
    has_other_gain = weigh_other_measures(board, verdict);
    add_unbeaten_baseline(board, verdict);
  }
  add_shuffled_pictures(board, verdict);
  add_invalid_examples(board, verdict);
  add_guessed_kind(board, verdict);
  add_seeds(board, verdict);
  if (const GeneralAnswers& general = board.details.general; general.were_asked()) {
    verdict.findings.push_back(general.finding());
  }
  if (board.is_prose()) {
    verdict.findings.push_back({FindingKind::kWording, FindingLevel::kNote, "Word overlap does not check facts"});
  }
  std::ranges::stable_sort(verdict.findings, {}, [](const Finding& finding) { return std::pair(finding.level, finding.kind); });
  verdict.standing = standing_of(board, verdict, has_other_gain);
  return verdict;
}

}  // namespace rhea
