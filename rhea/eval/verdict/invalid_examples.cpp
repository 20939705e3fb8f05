#include "rhea/eval/verdict/invalid_examples.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/verdict/subset.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

struct InvalidExamples {
  FindingKind kind;
  std::string what;
  ExampleMarks marks;

  [[nodiscard]] std::int64_t count() const { return std::ranges::count(marks, true); }
};

std::vector<InvalidExamples> find_invalid_examples(const Scoreboard& board, const Verdict& verdict) {
  std::vector<InvalidExamples> groups = {
      {FindingKind::kOverlap, "repeat or nearly repeat training data, which inflates the score", board.details.overlap},
      {FindingKind::kPredictedReferences, "have a predicted_NAME as their answer. Copy the checked ones into NAME",
       board.details.predicted}};
  const std::vector<Outcome>& own = board.models[verdict.model].outcomes;
  const std::vector<Outcome>& other = board.models[verdict.other].outcomes;
  const auto add = [&](const std::string& what, const std::function<bool(std::size_t)>& holds) {
    groups.push_back({FindingKind::kUnanswered, what, {}});
    for (std::size_t i = 0; i < own.size(); ++i) {
      groups.back().marks.push_back(holds(i));
    }
  };
  for (const ModelResults& model : board.models) {
    add(fmt::format("lack a score of {}, because a request got no usable reply or a reward was null", model.name),
        [&model](std::size_t i) { return model.outcomes[i].scores.contains(kUnscored); });
  }
  add("lost their beginning to fit the context", [&](std::size_t i) { return own[i].is_truncated || other[i].is_truncated; });
  if (verdict.main.after->name == kWinRate) {
    add("showed the judge a cut-off response of the other model (eval.max_new_tokens)",
        [&other](std::size_t i) { return other[i].is_cut_off; });
  } else {
    add("have a response that was cut off while reasoning (eval.max_new_tokens)",
        [&other](std::size_t i) { return other[i].is_cut_off && has_unfinished_reasoning(other[i].text); });
  }
  std::erase_if(groups, [](const InvalidExamples& group) { return group.count() == 0; });
  std::ranges::stable_sort(groups, std::greater<>(), &InvalidExamples::count);
  return groups;
}

// A base that lacks the form loses to any guess, so a model that has only memorized must also fail against the baselines.
bool gain_holds_without(const Scoreboard& board, const Verdict& verdict, std::span<const InvalidExamples> groups) {
  ExampleMarks marks(board.models.front().outcomes.size());
  for (const InvalidExamples& group : groups) {
    std::transform(marks.begin(), marks.end(), group.marks.begin(), marks.begin(), std::logical_or<>());
  }
  if (std::ranges::count(marks, false) == 0) {
    return false;
  }
  const Subset subset(board, marks);
  const Scoreboard clean = subset.board();
  const auto are_passed = [](const auto& checks) { return std::ranges::all_of(checks, &BaselineCheck::is_passed); };
  return clean.judged_model() == verdict.model && clean.main_change(clean.other_model(), verdict.model).trend == Trend::kBetter &&
         (!are_passed(verdict.baselines) || are_passed(check_baselines(clean, verdict.model, /*has_gain=*/true)));
}

}  // namespace

void add_invalid_examples(const Scoreboard& board, Verdict& verdict) {
  const std::vector<InvalidExamples> groups = find_invalid_examples(board, verdict);
  const bool has_gain = verdict.main.trend == Trend::kBetter;
  for (const InvalidExamples& group : groups) {
    Finding finding{group.kind, FindingLevel::kNote,
                    fmt::format("{} of the {} examples {}", group.count(), group.marks.size(), group.what)};
    if (has_gain && &group == groups.data() && !gain_holds_without(board, verdict, groups)) {
      finding.level = FindingLevel::kDoubt;
      finding.text += ". The others show no clear gain";
    } else if (5 * group.count() > std::ssize(group.marks) && (group.kind != FindingKind::kUnanswered || !has_gain)) {
      finding.level = FindingLevel::kDoubt;
    }
    verdict.findings.push_back(std::move(finding));
  }
}

}  // namespace rhea
