#include "rhea/core/error.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/model_address.h"
#include "rhea/core/storage.h"
#include "rhea/eval/comparison/start_model.h"
#include "rhea/eval/run_data.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/models/model.h"
#include "rhea/train/run/held_out.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr int kMostRounds = 100;  // folders that were reused can form a circle

// A run and its model/ count as one.
bool is_same_model(const std::string& a, const std::string& b) {
  return a == b || is_same_file(a, b) || is_same_file(run_of_model(a), run_of_model(b));
}

// Returns nothing for an export of a whole model, which names no start.
std::optional<ComparedModel> open_earlier_round(const ComparedModel& round) {
  const LogFilter said_by_their_runs(LogFilter::Drops::kAll);
  DescribedModel tuned = round.model;
  if (!tuned.description.run.empty()) {
    tuned.source.name = tuned.description.run;  // also for its model/
  }
  const std::optional<DescribedModel> start = open_start(tuned, round.comparison);
  if (!start) {
    return std::nullopt;
  }
  return ComparedModel{.name = start->source.name, .model = *start, .comparison = load_comparison(*start)};
}

// Keeps the first answers that show harm, or else those of the start.
void check_answers_of(const ComparedModel& ancestor, const ComparedModel& tuned, ModelHost& host, ResultDetails& details) {
  if (!tuned.comparison.asks_general_questions || details.general.is_warning()) {
    return;
  }
  attempt_check(details, "What it forgot of general answers", [&] {
    ResultDetails own;
    check_general_questions(ancestor, tuned, host, own);
    if (!details.general.were_asked() || own.general.is_warning()) {
      details.general = own.general;
    }
    if (!details.are_rivals || is_same_model(ancestor.name, tuned.comparison.start)) {
      std::ranges::copy(own.findings, std::back_inserter(details.findings));
    }
  });
}

// Reads the data with the round's own tokenizer, since its record has hashes of tokens.
void add_copies_of_round(const DescribedModel& round, const ComparedModel& tuned, ResultDetails& details) {
  const LogFilter said_by_its_run(LogFilter::Drops::kAll);
  const std::filesystem::path& run = round.description.run;
  const auto tokenizer = load_tokenizer(round.source.tokenizer.empty() ? run / "tokenizer" : round.source.tokenizer);
  const auto data = find_training_data(round, *tokenizer, tuned.task.origin->dataset.cache_folder);
  if (data == nullptr) {
    fail("it is too large or not at hand");
  }
  const auto record = recorded_examples(run, *tuned.model.runs);
  add_near_copies(sample_as_trained(*data, record.value_or(TrainedExamples())), tuned, details);
}

// What the baseline has seen too makes no gain, so a failure is no doubt. It still inflates both scores.
void check_shared_data(const ComparedModel& round, const ComparedModel& tuned, ResultDetails& details) {
  failure_of([&] { add_copies_of_round(round.model, tuned, details); });
}

bool has_same_size(const Pretrained& a, const Pretrained& b) {
  const ModelShape of_a = build_model(a)->shape();
  const ModelShape of_b = build_model(b)->shape();
  return of_a.dim == of_b.dim && of_a.layers == of_b.layers;
}

// An untuned rival stands in for the start of an export, unless its size shows that it is another model.
void check_unknown_start(const ComparedModel& round, const ComparedModel& tuned, const ComparedModel& baseline, ModelHost& host,
                         ResultDetails& details) {
  const bool is_untuned = !is_model_address(baseline.name) && !baseline.model.description.is_finetune();
  const bool may_be_start = is_untuned && has_same_size(baseline.model.source, tuned.model.source);
  if (!may_be_start && tuned.comparison.asks_general_questions) {
    fail("{} does not name its base, as its run does", round.name);
  }
  check_answers_of(baseline, tuned, host, details);
}

// The start may still know the tasks of its own earlier rounds. Only what speaks against the model is news.
void check_earlier_tasks(const ComparedModel& start, const ComparedModel& tuned, ModelHost& host, ResultDetails& details) {
  const LogFilter said_by_their_runs(LogFilter::Drops::kAll);
  const auto round_of = [&tuned](const std::string& name) {
    const DescribedModel model{{}, name.empty() ? Description() : describe_run(name, *tuned.model.runs), tuned.model.runs};
    return ComparedModel{.name = name, .model = model, .comparison = load_comparison(model)};
  };
  ComparedModel round = round_of(tuned.comparison.start);
  for (int count = 0; count < kMostRounds; ++count) {
    ComparedModel earlier = round_of(round.comparison.start);
    if (!earlier.model.description.is_finetune()) {
      return;
    }
    check_shared_data(earlier, tuned, details);
    ResultDetails own;
    check_parent_task(start, round, tuned, host, own);
    std::ranges::copy_if(own.findings, std::back_inserter(details.findings),
                         [](const Finding& finding) { return finding.level != FindingLevel::kNote; });
    round = std::move(earlier);
  }
}

}  // namespace

void check_lineage(const ComparedModel& tuned, const ComparedModel& baseline, ModelHost& host, ResultDetails& details) {
  if (const auto texts = finding_of_run(tuned.model.description, FindingKind::kMixedInTexts)) {
    details.findings.push_back(*texts);
  }
  if (const auto earlier = finding_of_earlier_data(tuned.model.description)) {
    details.findings.push_back(*earlier);
  }
  ComparedModel round = tuned;
  for (int count = 0; count < kMostRounds; ++count) {
    std::optional<ComparedModel> ancestor = details.are_rivals ? open_earlier_round(round) : baseline;
    if (!ancestor) {
      check_unknown_start(round, tuned, baseline, host, details);
      return;
    }
    check_answers_of(*ancestor, tuned, host, details);
    check_parent_task(*ancestor, round, tuned, host, details);
    if (is_same_model(ancestor->name, baseline.name) || !ancestor->model.description.is_finetune()) {
      if (ancestor->model.description.is_finetune() && count == 0) {
        check_shared_data(*ancestor, tuned, details);
        check_earlier_tasks(*ancestor, tuned, host, details);
      }
      return;
    }
    attempt_check(details, "The overlap with the training data of " + ancestor->name,
                  [&] { add_copies_of_round(ancestor->model, tuned, details); });
    round = std::move(*ancestor);
  }
  fail("its earlier rounds name each other as their base");
}

}  // namespace rhea
