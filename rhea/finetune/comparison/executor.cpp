#include "rhea/finetune/comparison/executor.h"

#include "rhea/core/log_filter.h"
#include "rhea/core/model_address.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/comparison/start_model.h"
#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/overlap.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/grpo/reward_control.h"
#include "rhea/finetune/selection/reward_floor.h"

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
Results results_of(std::span<const ComparedModel> models, std::vector<ModelResults> scored) {
  const Comparison& comparison = models.back().comparison;
  Results results;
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

// A run and its model/ count as one.
bool is_same_model(const std::string& a, const std::string& b) {
  std::error_code not_paths;
  return a == b || std::filesystem::equivalent(a, b, not_paths) ||
         std::filesystem::equivalent(run_of_model(a), run_of_model(b), not_paths);
}

class ComparisonChecks {
 public:
  ComparisonChecks(std::span<const ComparedModel> models, ModelHost& host, const Scoreboard& board)
      : models_(models),
        host_(&host),
        board_(board),
        judged_(&models[board.judged_model()]),
        baseline_(&models[board.baseline_model()]),
        details_(board.details) {}

  ResultDetails run(const ExecutionOptions& options) {
    attempt("The overlap with the training data", [this] { check_training_data(); });
    if (board_.main_change(board_.baseline_model(), board_.judged_model()).trend == Trend::kBetter) {
      attempt("What other prompts' responses earn", [this] { check_reward(); });
      attempt("Whether the other model only needs more words",
              [this] { check_wordy_baseline(*baseline_, board_, *host_, details_); });
    }
    const bool has_start = models_.size() > 1 && judged_->model.description.is_finetune();
    if (has_start && options.checks_start) {
      attempt("What it forgot", [this] { check_against_start(); });
    } else if (has_start) {
      details_.findings.push_back({.level = FindingLevel::kNote, .text = "What it forgot is not measured (eval.with_base)"});
    }
    if (has_start && options.checks_start && details_.are_rivals) {
      attempt("What its earlier rounds learned and forgot", [this] { check_ancestors(); });
    }
    return std::move(details_);
  }

 private:
  void attempt(std::string_view what, const std::function<void()>& check) {
    if (const std::optional<std::string> failure = failure_of(check)) {
      details_.findings.push_back({.text = fmt::format("{} was not measured: {}", what, *failure)});
    }
  }

  void add_nearest(const ComparedModel& model, const Task& training) {
    const Description& trained = model.model.description;
    const bool has_templates = model.task.matching.origin->corpora.empty();
    if (trained.is_finetune() && !refines_task(trained.dataset) && !has_templates) {
      details_.nearest = copy_nearest_examples(training, model.task, *model.tokenizer);
    }
  }

  void add_near_copies(const Task& training) {
    const std::vector<bool> copies = find_near_copies(training, judged_->task, *judged_->tokenizer);
    std::transform(copies.begin(), copies.end(), details_.overlap.begin(), details_.overlap.begin(), std::logical_or<>());
  }

  // The record of a run also knows the examples of its earlier files and of its ancestors.
  void check_training_data() {
    details_.overlap = judged_->task.matching.origin->is_trained;
    details_.overlap.resize(judged_->task.size);
    if (const std::optional<Task> training = host_->training_sample(*judged_)) {
      add_near_copies(*training);
      add_nearest(*judged_, *training);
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

  void check_reward() {
    const Reward* reward = host_->reward();
    if (reward == nullptr) {
      return;
    }
    const auto score = [&](Model* model, const RunTaskOptions& options) {
      const std::vector<Outcome>& outcomes = board_.models[board_.judged_model()].outcomes;
      details_.borrowed = score_borrowed_responses(*reward, judged_->task, *judged_->tokenizer, outcomes, model, options);
    };
    if (is_model_address(judged_->name)) {
      score(nullptr, {});
    } else {
      host_->use_weights(*judged_, [&score](Model& model, const RunTaskOptions& options) { score(&model, options); });
    }
  }

  // Among rivals, the start is opened only for these checks. An export names none, so an untuned rival stands in.
  [[nodiscard]] ComparedModel start_of_judged() const {
    if (!details_.are_rivals) {
      return *baseline_;
    }
    DescribedModel tuned = judged_->model;
    if (!tuned.description.run.empty()) {
      tuned.source.name = tuned.description.run;  // also for its model/
    }
    if (const std::optional<DescribedModel> start = open_start(tuned, judged_->comparison)) {
      return {.name = start->source.name, .model = *start};
    }
    const bool is_untuned = !is_model_address(baseline_->name) && !baseline_->model.description.is_finetune();
    if (!is_untuned && judged_->comparison.asks_general_questions) {
      fail("{} does not name the model that it started from. Name its run instead", judged_->name);
    }
    return *baseline_;
  }

  void check_against_start() {
    const ComparedModel start = start_of_judged();
    if (judged_->comparison.asks_general_questions) {
      attempt("What it forgot of general answers", [&] { check_general_questions(start, *judged_, *host_, details_); });
    }
    check_parent_task(start, *judged_, *host_, details_);
    if (const auto texts = finding_of_run(judged_->model.description, FindingKind::kMixedInTexts)) {
      details_.findings.push_back(*texts);
    }
  }

  // A start shares what the earlier rounds have seen and lost, but a rival does not.
  void check_ancestors() {
    constexpr int kMostRounds = 20;  // folders that were reused can form a circle
    const LogFilter said_by_their_runs(LogFilter::Drops::kAll);
    const std::string& cache = judged_->task.matching.origin->dataset.cache_folder;
    std::string name = judged_->comparison.start;
    for (int round = 0; round < kMostRounds && !name.empty(); ++round) {
      const auto named =
          std::ranges::find_if(models_, [&name](const ComparedModel& each) { return is_same_model(name, each.name); });
      if (named != models_.end() && round > 0) {
        check_against_ancestor(*named);
      }
      if (is_same_model(name, baseline_->name)) {
        return;
      }
      if (run_of_model(name).empty()) {
        return;
      }
      const DescribedModel ancestor = open_described_model(name, judged_->model.runs);
      if (const auto data = find_training_data(ancestor, *judged_->tokenizer, cache)) {
        add_near_copies(data->trained(kMostNearestExamples));
      } else if (ancestor.description.is_finetune()) {
        details_.findings.push_back(
            {.text =
                 fmt::format("The training data of {} is too large or gone, so near copies of it were not looked for", name)});
      }
      name = load_comparison(ancestor).start;
    }
  }

  void check_against_ancestor(const ComparedModel& ancestor) {
    if (judged_->comparison.asks_general_questions && !details_.general.is_warning()) {
      ResultDetails own;
      check_general_questions(ancestor, *judged_, *host_, own);
      if (own.general.is_warning()) {
        details_.general = own.general;
      }
    }
    if (ancestor.model.description.is_finetune()) {
      ComparedModel descendant = *judged_;
      descendant.comparison.start = ancestor.name;
      check_parent_task(ancestor, descendant, *host_, details_);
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

Results execute_comparison(std::span<const ComparedModel> models, ModelHost& host, ResultDetails details,
                           const ExecutionOptions& options) {
  std::vector<ModelResults> scored = host.score(models, details);
  if (scored.empty()) {
    return {};
  }
  share_reward_floor(scored);
  Results results = results_of(models, std::move(scored));
  const auto has_exact_answers = [](const ComparedModel& each) { return each.model.description.has_exact_answers; };
  if (has_responses(models.back().task) && std::ranges::any_of(details.are_rivals ? models : models.last(1), has_exact_answers)) {
    results.lead_with_exact_match();
  }
  std::ranges::copy(models.front().task.matching.origin->findings, std::back_inserter(details.findings));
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
