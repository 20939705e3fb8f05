#include "rhea/core/log_filter.h"
#include "rhea/core/storage.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/comparison/start_model.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/metrics/own_scores.h"
#include "rhea/metrics/run_files.h"
#include "rhea/train/run/held_out.h"

#include <algorithm>

namespace rhea {
namespace {

// A renamed column has kept its labels.
bool is_same_output(const OutputColumn& before, const OutputColumn& now) {
  const auto is_kept = [&now](const std::string& value) { return std::ranges::count(now.values, value) > 0; };
  return before.name == now.name || (!before.values.empty() && std::ranges::all_of(before.values, is_kept));
}

bool has_other_outputs(const DatasetConfig& parent, const DatasetConfig& tuned) {
  const std::optional<TableSpec> before = trained_table(parent);
  const std::optional<TableSpec> now = trained_table(tuned);
  return before && now && (!std::ranges::equal(before->outputs, now->outputs, is_same_output));
}

// The fine-tune reads and writes the parent's table as it does its own.
EvalConfig parent_examples(const Description& parent, const ComparedModel& tuned) {
  EvalConfig examples;
  examples.eval.models = {parent.run};
  examples.eval.kind = parent.eval.kind == "auto" ? spec_of(parent.dataset).answer_kind : parent.eval.kind;
  examples.eval.constrain = parent.eval.constrain;
  examples.eval.max_new_tokens = parent.eval.max_new_tokens;
  examples.dataset.cache_folder = tuned.task.origin->dataset.cache_folder;
  examples = with_prompt_of_finetune(on_validation_sets(examples, {parent}).front(), tuned.model.source, {tuned.model.source});
  const std::optional<TableSpec> before = trained_table(examples.dataset);
  std::optional<TableSpec> now = trained_table(tuned.model.description.dataset);
  if (before && now && is_table(examples.dataset)) {
    if (before->inputs != now->inputs) {
      examples.dataset.inputs = now->inputs;
    }
    examples.dataset.outputs = before->output_names();
    now->key = before->key;  // which decides the split
    examples.dataset.table_schema = table_spec_json(*now);
  }
  return examples;
}

// The parent's file may have been corrected or extended since, but not replaced.
void require_scored_prompts(const Description& parent, const Task& task) {
  const std::filesystem::path examples = own_scores_path(parent.run, kEvalExamplesName);
  if (!path_exists(examples) || task.kind == TaskKind::kText) {
    return;
  }
  std::set<std::string> scored;
  const auto add = [&scored](const JsonView& json, std::string_view /*line*/) { scored.emplace(json["prompt"].string()); };
  read_json_lines(examples, add, [](std::size_t /*number*/, const Error& error) { throw error; });
  for (std::int64_t i = 0; i < task.size; ++i) {
    if (scored.contains(task.example(i, kUnlimitedContext).question)) {
      return;
    }
  }
  fail("its file no longer holds them");
}

Task untrained_sample(Task task, const Description& parent, const ComparedModel& tuned, ModelHost& host) {
  TrainedExamples record = host.trained_record(tuned);
  record.add(recorded_examples(parent.run, *tuned.model.runs).value_or(TrainedExamples()));
  task = without_examples(task, find_documents(task, trained_documents({task.origin->corpora, {}}, record, {})));
  return with_examples(task, sample_indices(task.size, EvaluatorConfig().max_examples));
}

bool is_scored_already(const DatasetConfig& held_out, const DatasetConfig& scored) {
  return held_out.column_map == scored.column_map && is_small_and_local(scored) && has_same_files(held_out, scored);
}

Finding unscored_parent(FindingLevel level, const std::string& reason) {
  return {.level = level, .text = "The held-out examples of an earlier round are not scored: " + reason};
}

// Its loss rises with any other training, so only what it writes counts, if it writes.
Finding parent_finding(const Scoreboard& board, const std::string& parent) {
  MetricChange change = board.main_change(0, 1);
  if (const Metric* written = response_metric(board.models.back(), board.kind)) {
    change = board.change(0, 1, written - board.models.back().metrics.data());
  }
  change = change.with_tolerance();
  for (const MetricChange& other : with_trend(board.other_changes(0, 1), Trend::kWorse)) {
    if (change.trend != Trend::kWorse && board.judges_responses(*other.after)) {
      change = other;
    }
  }
  const bool has_forgotten = change.trend == Trend::kWorse;
  return {FindingKind::kParentTask, has_forgotten ? FindingLevel::kHarm : FindingLevel::kNote,
          fmt::format("On {} held-out examples of the earlier round {}, its {}{}", board.models.front().outcomes.size(), parent,
                      change.text(board.kind), has_forgotten ? ". To forget less, train on that data too" : "")};
}

Finding score_parent_task(const Description& parent, const ComparedModel& start, const ComparedModel& tuned, ModelHost& host,
                          ResultDetails& details) {
  if (!parent.validation.enable) {
    return unscored_parent(FindingLevel::kNote, "it has none");
  }
  if (has_other_outputs(parent.dataset, tuned.model.description.dataset)) {
    return unscored_parent(FindingLevel::kNote, "this run has other outputs");
  }
  const DatasetConfig held_out = validation_dataset(parent.dataset, parent.validation);
  if (!is_small_and_local(held_out)) {
    fail("they are too many or not at hand");
  }
  const LogFilter said_by_the_parent(LogFilter::Drops::kAll);
  EvalConfig examples = parent_examples(parent, tuned);
  Task task = build_task(examples, tuned.model.source, *tuned.tokenizer);
  if (examples.dataset.inputs == parent.dataset.inputs) {
    require_scored_prompts(parent, task);
  }
  if (!details.are_rivals && is_scored_already(held_out, tuned.task.origin->dataset)) {
    return {FindingKind::kParentTask, FindingLevel::kNote, "Its base was scored on this file too"};
  }
  task = untrained_sample(task, parent, tuned, host);
  if (task.size == 0) {
    return unscored_parent(FindingLevel::kNote, "it was trained on them");
  }
  if (task.keeps_prompts && task.example(0, kUnlimitedContext).reference.empty()) {
    fail("only its reward can score them");
  }
  examples.dataset = EvalConfig().dataset;
  const Candidate before = start_candidate(start.model, {tuned.model, *tuned.tokenizer, task, examples});
  const auto results = std::make_shared<Results>();
  host.use_weights(start, [&](Model& model, const RunTaskOptions& options) {
    results->add("base", before.task, run_on_this_rank(model, *before.tokenizer, before.task, options));
  });
  host.use_weights(tuned, [&](Model& model, const RunTaskOptions& options) {
    results->add("tuned", task, run_on_this_rank(model, *tuned.tokenizer, task, options));
  });
  results->set_details({.main_metric = spec_of(parent.dataset).main_metric});
  details.parent = results;
  return parent_finding(results->scoreboard(), std::filesystem::canonical(parent.run).filename());
}

}  // namespace

void check_parent_task(const ComparedModel& start, const ComparedModel& child, const ComparedModel& tuned, ModelHost& host,
                       ResultDetails& details) {
  const std::filesystem::path& run = child.model.description.run;
  const std::optional<std::string> failure = failure_of([&] {
    Description parent = describe_run(child.comparison.start, *tuned.model.runs);
    if (parent.is_finetune()) {
      failure_of([&] {  // only its result knows its kind of answers and its main metric
        parent.dataset.spec = open_described_model(child.comparison.start, tuned.model.runs).description.dataset.spec;
      });
      details.findings.push_back(score_parent_task(parent, start, tuned, host, details));
    } else if (!run.empty() && path_exists(run / "eval" / "parent")) {
      fail("{} is not at hand", child.comparison.start);
    } else if (start.model.description.is_finetune() && !run.empty()) {
      details.findings.push_back(unscored_parent(FindingLevel::kNote, "an export does not name them"));
    }
  });
  if (failure) {
    details.findings.push_back(unscored_parent(FindingLevel::kDoubt, *failure));
  }
}

}  // namespace rhea
