#include "rhea/finetune/classifier/fold_scores.h"

#include "rhea/eval/comparison/start_model.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/tasks/overlap.h"
#include "rhea/finetune/classifier/chat_model.h"
#include "rhea/finetune/comparison/checks.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

std::vector<std::int64_t> rows_by_fold(const ClassifierPlan& plan, const std::function<bool(std::int64_t fold)>& is_wanted) {
  std::vector<std::int64_t> rows;
  for (std::int64_t i = 0; i < plan.task.size; ++i) {
    if (is_wanted(plan.folds[i])) {
      rows.push_back(i);
    }
  }
  return rows;
}

TaskResponses responses_of_folds(const ClassifierPlan& plan, const Task& scored, const at::Tensor& probabilities) {
  const auto [confidences, labels] = probabilities.max(1);
  const Judge judge(scored, *plan.tokenizer);
  TaskResponses responses;
  for (std::int64_t i = 0; i < scored.size; ++i) {
    Completion completion;
    completion.tokens = {{.id = static_cast<std::int32_t>(plan.first_label_token + labels[i].item<std::int64_t>())},
                         {.id = plan.labelled.source.end_tokens.front()}};
    completion.reason = FinishReason::kEndToken;
    responses.outcomes.push_back(judge.outcome(scored.example(i, kUnlimitedContext), {.logprobs = {}, .response = completion}));
    responses.confidences.push_back({.response = confidences[i].item<double>()});
  }
  add_structured_scores(scored, responses.outcomes);
  return responses;
}

ReportedConfidence calibrate_folds(const Task& scored, const TaskResponses& responses) {
  const std::vector<GradedConfidence> graded = grade_confidences(responses.outcomes, responses.confidences);
  const Calibration calibration = Calibration::fit(first_of_each_input(graded, number_inputs(scored)));
  return report_confidence(calibration, responses, [](std::uint64_t /*example*/) { return true; });
}

// Builds each example once, and keeps only its texts and the tokens of its label.
Task without_prompts(Task task) {
  const auto examples = std::make_shared<std::vector<Example>>();
  for (std::int64_t i = 0; i < task.size; ++i) {
    Example& example = examples->emplace_back(task.example(i, kUnlimitedContext));
    example.prompt = std::vector<std::int32_t>();
    for (Continuation& scored : example.scored) {
      scored = {.tokens = {scored.tokens.begin() + scored.score_from, scored.tokens.end()}, .score_from = 0};
    }
  }
  task.example = [examples](std::int64_t i, std::int64_t /*context*/) { return (*examples)[i]; };
  return task;
}

void compare_with_other_folds(const ClassifierPlan& plan, std::span<const std::int64_t> scored, ResultDetails& details) {
  details.overlap.resize(scored.size());
  details.nearest.outcomes.resize(scored.size());
  const Task all = without_prompts(plan.task);
  for (std::int64_t fold = 0; fold < kFolds; ++fold) {
    const std::vector<std::int64_t> rows = rows_by_fold(plan, [fold](std::int64_t own) { return own == fold; });
    const Task held_out = with_examples(all, rows);
    const Task training = with_examples(all, rows_by_fold(plan, [fold](std::int64_t own) { return own != fold; }));
    const Task sample = with_examples(training, sample_indices(training.size, kMostNearestExamples));
    const std::vector<bool> copies = find_near_copies(training, held_out, *plan.tokenizer);
    const NearestExamples nearest = copy_nearest_examples(sample, held_out);
    details.nearest.training_examples = nearest.training_examples;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const auto place = std::ranges::lower_bound(scored, rows[i]) - scored.begin();
      details.overlap[place] = copies[i];
      details.nearest.outcomes[place] = nearest.outcomes.at(i);
    }
  }
}

Results compare_with_base(const ClassifierRun::Parts& run, const Task& scored, std::span<const Outcome> outcomes,
                          std::int64_t sample_size, ResultDetails& details) {
  const ClassifierPlan& plan = run.plan;
  const std::vector<std::int64_t> rows = sample_indices(scored.size, sample_size);
  const Task sample = with_examples(scored, rows);
  const Candidate base = start_candidate(plan.base, {plan.labelled, *plan.tokenizer, sample, EvalConfig()});
  details.findings = base.task.origin->findings;
  std::vector<Outcome> own;
  std::ranges::transform(rows, std::back_inserter(own), [outcomes](std::int64_t row) { return outcomes[row]; });
  Results results;
  results.add("base", base.task, run_on_this_rank(*run.model, *base.tokenizer, base.task, {.title = "evaluating base"}));
  results.add("tuned", sample, std::move(own));
  return results;
}

// A small sample shows the usual large gain. Only an unclear one is worth the larger sample.
void add_sample_of_base(const ClassifierRun::Parts& run, const Task& scored, std::span<const Outcome> outcomes,
                        ResultDetails& details) {
  for (const std::int64_t size : {20, 300}) {
    details.beside_start = std::make_shared<const Results>(compare_with_base(run, scored, outcomes, size, details));
    if (size >= scored.size || details.beside_start->scoreboard().main_change(0, 1).is_significant()) {
      return;
    }
  }
}

}  // namespace

Results score_folds(const ClassifierRun::Parts& run, const FittedHead& head) {
  const ClassifierPlan& plan = run.plan;
  const std::vector<std::int64_t> rows = rows_by_fold(plan, [](std::int64_t fold) { return fold != kNoFold; });
  Task scored = with_examples(plan.task, rows);
  scored.dataset += " (cross-validated)";
  const TaskResponses responses = responses_of_folds(plan, scored, head.discriminant.probabilities);
  const TaskOrigin& origin = *scored.origin;
  ResultDetails details{.records = records_of_examples(scored, origin.dataset, *plan.tokenizer, origin.corpora)};
  details.confidence[0] = calibrate_folds(scored, responses);
  details.precisions[0] = run.precision;
  compare_with_other_folds(plan, rows, details);
  add_sample_of_base(run, scored, responses.outcomes, details);
  details.findings.push_back(
      {.level = FindingLevel::kNote,
       .text =
           fmt::format("Each row was scored by a head that had not seen it ({} folds). The base was scored on {} of the examples",
                       kFolds, details.beside_start->models().front().outcomes.size())});
  Results results;
  results.add("tuned", scored, responses.outcomes);
  results.set_details(std::move(details));
  return results;
}

}  // namespace rhea
