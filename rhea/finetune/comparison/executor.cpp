#include "rhea/finetune/comparison/executor.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/model_address.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/pictures/picture_task.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/tasks/overlap.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/grpo/reward_control.h"
#include "rhea/finetune/selection/reward_floor.h"
#include "rhea/tokenizers/pictures/image_processor.h"

#include <algorithm>

namespace rhea {
namespace {

void share_reward_floor(std::span<ModelResults> models) {
  double floor = 0;
  for (const ModelResults& model : models) {
    floor = std::min(floor, reward_floor(model.outcomes));
  }
  for (ModelResults& model : models) {
    apply_reward_floor(model.outcomes, floor);
  }
}

// A judge's score leads, or else the recipe's own.
Results results_of(std::span<const ComparedModel> models, std::vector<ModelResults> scored, const std::string& main_metric) {
  const Comparison& comparison = models.back().comparison;
  Results results;
  if (const Task& task = models.back().task;
      has_pictures(task, *models.back().tokenizer) && (main_metric == kCharacterErrorRate || are_transcriptions(task, scored))) {
    std::ranges::for_each(scored, add_character_errors, &ModelResults::outcomes);
  }
  for (std::size_t i = 0; i < models.size(); ++i) {
    Task task = models[i].task;
    if (scored[i].outcomes.front().scores.contains(kWinRate)) {
      task.own_scores[kWinRate] = true;
    } else if (!comparison.metric.empty()) {
      task.own_scores[comparison.metric] = comparison.higher_is_better;
    }
    results.add(models[i].name, task, std::move(scored[i].outcomes));
  }
  return results;
}

class ComparisonChecks {
 public:
  ComparisonChecks(std::span<const ComparedModel> models, ModelHost& host, const Scoreboard& board)
      : models_(models),
        host_(&host),
        board_(board),
        judged_(&models[board.judged_model()]),
        baseline_(&models[board.other_model()]),
        details_(board.details) {}

  ResultDetails run(const ExecutionOptions& options) {
    attempt_check(details_, "The overlap with the training data", [this] { check_training_data(); });
    if (has_pictures(judged_->task, *judged_->tokenizer)) {
      attempt_check(details_, "Whether it looks at the pictures", [this] { check_pictures(); });
      note_resolution();
    }
    if (board_.main_change(board_.other_model(), board_.judged_model()).trend == Trend::kBetter) {
      attempt_check(details_, "What other prompts' responses earn", [this] { check_reward(); });
      attempt_check(details_, "Whether the other model only needs more words",
                    [this] { check_wordy_baseline(*baseline_, board_, *host_, details_); });
    } else {
      attempt_check(details_, "Whether it only needs more words",
                    [this] { check_cut_off_answers(*judged_, board_, *host_, details_); });
    }
    const bool has_start = models_.size() > 1 && judged_->model.description.is_finetune();
    if (has_start && options.checks_start) {
      attempt_check(details_, "What it forgot", [this] { check_lineage(*judged_, *baseline_, *host_, details_); });
    } else if (has_start) {
      details_.findings.push_back({.level = FindingLevel::kNote, .text = "What it forgot is not measured (eval.with_base)"});
    }
    return std::move(details_);
  }

 private:
  void add_nearest(const ComparedModel& model, const Task& training) {
    const Description& trained = model.model.description;
    const bool has_templates = model.task.origin->corpora.empty();
    if (trained.is_finetune() && !refines_task(trained.dataset) && !has_templates) {
      const Task sample = with_examples(training, sample_indices(training.size, kMostNearestExamples));
      details_.nearest = copy_nearest_examples(sample, model.task);
    }
  }

  // The record of a run also knows the examples of its earlier files and of its ancestors.
  void check_training_data() {
    details_.overlap = judged_->task.origin->is_trained;
    details_.is_training_data = judged_->task.origin->is_training_data;
    details_.overlap.resize(judged_->task.size, details_.is_training_data);
    if (const std::optional<Task> training = host_->training_sample(*judged_)) {
      add_near_copies(*training, *judged_, details_);
      add_nearest(*judged_, *training);
      if (training->size >= kMostNearestExamples && !is_small_and_local(judged_->model.description.dataset)) {
        details_.findings.push_back(
            {.level = FindingLevel::kNote, .text = "Near copies were looked for only in a sample of its training data"});
      }
    } else if (judged_->model.description.is_finetune()) {
      details_.findings.push_back(
          {.level = FindingLevel::kNote,
           .text = "Its training data is too large or not local, so near copies of it were not looked for"});
    }
    for (const ComparedModel& rival : models_) {
      if (details_.are_rivals && &rival != judged_ && details_.nearest.outcomes.empty()) {
        failure_of([&] { add_nearest(rival, host_->training_sample(rival).value_or(Task())); });
      }
    }
  }

  void check_pictures() {
    const Task shuffled = with_shuffled_pictures(judged_->task, *judged_->tokenizer);
    host_->use_weights(*judged_, [&](Model& model, RunTaskOptions options) {
      options.title = "with shuffled pictures";
      details_.shuffled = run_on_this_rank(model, *judged_->tokenizer, shuffled, options);
    });
    if (find_metric(board_.models.back().metrics, kCharacterErrorRate) != nullptr) {
      add_character_errors(details_.shuffled);
    }
  }

  // A start is scored with its fine-tune's processor. Its own may take 17 times as long.
  void note_resolution() {
    if (details_.are_rivals || baseline_ == judged_ || reads_pictures(baseline_->model.description.dataset) ||
        !has_pictures(baseline_->task, *baseline_->tokenizer)) {
      return;
    }
    if (const std::int64_t tokens = baseline_->tokenizer->image_processor()->trained_tokens; tokens > 0) {
      details_.findings.push_back(
          {FindingKind::kResolution, FindingLevel::kNote,
           fmt::format("The base also got at most {} tokens per picture. For its own resolution: rhea eval BASE RUN", tokens)});
    }
  }

  void check_reward() {
    const Reward* reward = host_->reward();
    if (reward == nullptr) {
      return;
    }
    const auto score = [&](Model* model, const RunTaskOptions& options) {
      const std::vector<Outcome>& outcomes = board_.models[board_.judged_model()].outcomes;
      details_.borrowed = score_borrowed_responses(*reward, judged_->task, *judged_->tokenizer, outcomes, model, options);
      if (!board_.models[board_.judged_model()].metrics.front().is_binary) {
        details_.constant = score_constant_response(*reward, judged_->task, *judged_->tokenizer, outcomes, model == nullptr);
      }
    };
    if (is_model_address(judged_->name)) {
      score(nullptr, {});
    } else {
      host_->use_weights(*judged_, [&score](Model& model, const RunTaskOptions& options) { score(&model, options); });
    }
  }

  std::span<const ComparedModel> models_;
  ModelHost* host_;
  Scoreboard board_;
  const ComparedModel* judged_;
  const ComparedModel* baseline_;
  ResultDetails details_;
};

}  // namespace

std::vector<Outcome> run_on_this_rank(Model& model, const Tokenizer& tokenizer, const Task& task, const RunTaskOptions& options) {
  auto outcomes = run_task(model, tokenizer, task, *single_rank_group(), options);
  throw_if_stop_requested();
  return std::move(outcomes).value();
}

void attempt_check(ResultDetails& details, std::string_view what, const std::function<void()>& check) {
  if (const std::optional<std::string> failure = failure_of(check)) {
    details.findings.push_back({.text = fmt::format("{} was not measured: {}", what, *failure)});
  }
}

// The rows that a file has gained since the training do not count. The record of a large corpus has no hashes.
Task sample_as_trained(const RunExamples& training, const TrainedExamples& record) {
  Task sample = training.trained(/*sample=*/0);
  std::vector<bool> is_new = find_documents(sample, {record.hashes.begin(), record.hashes.end()});
  is_new.flip();
  if (!record.hashes.empty() && std::ranges::count(is_new, false) == 0) {
    fail("{} no longer holds it", sample.dataset);
  }
  return record.hashes.empty() ? sample : without_examples(sample, is_new);
}

std::vector<bool> find_predicted_references(const Task& task, std::span<const SourceRecord> records) {
  if (task.table == nullptr) {
    return {};
  }
  const TableSpec& table = task.table->table;
  const std::vector<std::string> outputs = table.output_names();
  std::vector<bool> marks;
  JsonParser parser;
  for (SourceRecord record : records) {
    marks.push_back(is_valid_json(record.json) &&
                    labelled_columns(parser.parse(record.file, record.json), outputs, table.skips_empty_rows) != outputs);
  }
  return marks;
}

void add_near_copies(const Task& training, const ComparedModel& tuned, ResultDetails& details) {
  const std::vector<bool> copies = find_near_copies(training, tuned.task, *tuned.tokenizer);
  std::transform(copies.begin(), copies.end(), details.overlap.begin(), details.overlap.begin(), std::logical_or<>());
}

Results execute_comparison(std::span<const ComparedModel> models, ModelHost& host, ResultDetails details,
                           const ExecutionOptions& options) {
  std::vector<ModelResults> scored = host.score(models, details);
  if (scored.empty()) {
    return {};
  }
  share_reward_floor(scored);
  Results results = results_of(models, std::move(scored), details.main_metric);
  const auto has_exact_answers = [](const ComparedModel& each) { return each.model.description.has_exact_answers; };
  if (has_responses(models.back().task) && std::ranges::any_of(details.are_rivals ? models : models.last(1), has_exact_answers)) {
    results.lead_with_exact_match();
  }
  std::ranges::copy(models.front().task.origin->findings, std::back_inserter(details.findings));
  results.set_details(std::move(details));
  try {
    if (options.runs_checks) {
      results.set_details(ComparisonChecks(models, host, results.scoreboard()).run(options));
    }
  } catch (const Stopped&) {
    return {};
  }
  return results;
}

}  // namespace rhea
