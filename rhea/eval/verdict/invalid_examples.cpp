#include "rhea/eval/verdict/invalid_examples.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/scores/unscored.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace rhea {
namespace {

constexpr std::string_view kLacksScore = "lack a score, because a request got no usable reply or a reward was null";

bool are_many(const ExampleMarks& marks) {
  return 5 * std::ranges::count(marks, true) > std::ssize(marks);
}

bool gain_holds_without(const Scoreboard& board, const Verdict& verdict, std::size_t rival, const ExampleMarks& marks) {
  const ModelResults tied = board.with_ties(rival, verdict.model, marks);
  return MetricChange::between(tied, board.models[verdict.model], /*metric=*/0).trend == Trend::kBetter;
}

// Returns the baseline's metric with the model's own scores on the marked examples, or on their clusters.
Metric tied_where_marked(const Scoreboard& board, const TrivialBaseline& baseline, const ExampleMarks& marks) {
  Metric tied = baseline.metric;
  const Metric& own = *baseline.own;
  for (std::size_t i = 0; i < marks.size(); ++i) {
    if (marks[i]) {
      const std::size_t unit = board.inputs.empty() ? i : static_cast<std::size_t>(board.inputs[i]);
      tied.deviations.at(unit) = own.deviations.at(unit) + own.value - tied.value;
    }
  }
  const double shift = std::reduce(tied.deviations.begin(), tied.deviations.end()) / static_cast<double>(tied.deviations.size());
  tied.value += shift;
  for (double& deviation : tied.deviations) {
    deviation -= shift;
  }
  return tied;
}

// A start that lacks the form loses to any guess, so a model that has only memorized still beats it on the other examples.
bool beats_trivial_without(const Scoreboard& board, const Verdict& verdict, const ExampleMarks& marks) {
  return std::ranges::all_of(verdict.trivial, [&](const TrivialBaseline& baseline) {
    if (baseline.kind == TrivialKind::kNearest || baseline.trend != Trend::kBetter) {
      return true;
    }
    const Metric tied = tied_where_marked(board, baseline, marks);
    return MetricChange::between(tied, *baseline.own).trend == Trend::kBetter;
  });
}

void add_group(const Scoreboard& board, FindingKind kind, const ExampleMarks& marks, std::string_view what, Verdict& verdict) {
  const auto count = std::ranges::count(marks, true);
  if (count == 0) {
    return;
  }
  Finding finding{kind, FindingLevel::kNote, fmt::format("{} of the {} examples {}", count, marks.size(), what)};
  const bool has_gain = verdict.main.trend == Trend::kBetter;
  if (has_gain && board.models.size() > 1 && !gain_holds_without(board, verdict, verdict.baseline, marks)) {
    finding.level = FindingLevel::kDoubt;
    finding.text += ". The others show no clear gain";
  } else if (are_many(marks) && (kind == FindingKind::kOverlap || !has_gain)) {
    finding.level = FindingLevel::kDoubt;
  } else if (has_gain && kind == FindingKind::kOverlap && !beats_trivial_without(board, verdict, marks)) {
    finding.level = FindingLevel::kDoubt;
    finding.text += ". On the others, it does not clearly beat a trivial baseline";
  }
  verdict.findings.push_back(std::move(finding));
}

// The ranking goes by placeholders too, which may have pushed the best model out of the first two.
void add_unscored_rival(const Scoreboard& board, std::size_t rival, Verdict& verdict) {
  const ModelResults& model = board.models[rival];
  ExampleMarks marks;
  for (const Outcome& outcome : model.outcomes) {
    marks.push_back(outcome.scores.contains(kUnscored));
  }
  const auto count = std::ranges::count(marks, true);
  if (count == 0) {
    return;
  }
  Finding finding{.kind = FindingKind::kUnanswered,
                  .level = FindingLevel::kNote,
                  .text = fmt::format("{} of the {} examples of {} {}", count, marks.size(), model.name, kLacksScore)};
  if (!gain_holds_without(board, verdict, rival, marks)) {
    finding.level = FindingLevel::kDoubt;
    finding.text += ". The others do not show that it is worse";
  }
  verdict.findings.push_back(std::move(finding));
}

}  // namespace

void add_invalid_examples(const Scoreboard& board, Verdict& verdict) {
  add_group(board, FindingKind::kOverlap, board.details.overlap,
            "repeat or nearly repeat training data, which inflates the score", verdict);
  const std::vector<Outcome>& before = board.models[verdict.baseline].outcomes;
  const std::vector<Outcome>& after = board.models[verdict.model].outcomes;
  ExampleMarks unscored;
  ExampleMarks unfinished;
  ExampleMarks truncated;
  ExampleMarks judged_in_part;
  for (std::size_t i = 0; i < after.size(); ++i) {
    unscored.push_back(before[i].scores.contains(kUnscored) || after[i].scores.contains(kUnscored));
    unfinished.push_back(before[i].is_cut_off && has_unfinished_reasoning(before[i].text));
    judged_in_part.push_back(verdict.main.after->name == kWinRate && before[i].is_cut_off && !unfinished.back());
    truncated.push_back(before[i].is_truncated || after[i].is_truncated);
  }
  constexpr FindingKind kKind = FindingKind::kUnanswered;
  add_group(board, kKind, unscored, kLacksScore, verdict);
  add_group(board, kKind, unfinished, "have a response that was cut off while reasoning (eval.max_new_tokens)", verdict);
  add_group(board, kKind, judged_in_part, "showed the judge a cut-off response of the other model (eval.max_new_tokens)",
            verdict);
  add_group(board, kKind, truncated, "lost their beginning to fit the context", verdict);
  for (std::size_t rival = 0; rival < board.models.size(); ++rival) {
    if (rival != verdict.model && rival != verdict.baseline) {
      add_unscored_rival(board, rival, verdict);
    }
  }
}

}  // namespace rhea
