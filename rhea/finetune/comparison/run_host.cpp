#include "rhea/finetune/comparison/run_host.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/core/log_details.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/leaked_examples.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/comparison/start_model.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/finetune/advice/next_run.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/grpo/reward_control.h"
#include "rhea/finetune/selection/held_out_scorer.h"
#include "rhea/inference/cache_size.h"
#include "rhea/parallel/layout.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/unbiased_weights.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run_log.h"
#include "rhea/train/training_state.h"

namespace rhea {
namespace {

constexpr const char* kStartName = "base";
constexpr const char* kTunedName = "tuned";

// Returns the run's folder if it has none.
std::filesystem::path newest_checkpoint(const TrainConfig& config) {
  const std::filesystem::path run = config.job.dump_folder;
  const std::vector<std::int64_t> steps = list_complete_steps(run / config.checkpoint.folder);
  return steps.empty() ? run : run / config.checkpoint.folder / step_folder_name(steps.back());
}

class RunHost : public ModelHost {
 public:
  RunHost(const RunModels& models, const FinetuneParts& parts, HeldOutScorer* scorer)
      : config_(&models.config), parts_(&parts), models_(&models), scorer_(scorer) {}

  std::vector<ModelResults> score(std::span<const ComparedModel> models, ResultDetails& details) override {
    std::vector<Outcome> before = score_start(models.front());
    std::vector<Outcome> after = scorer_->latest().outcomes;
    if (before.empty() || after.empty()) {
      return {};
    }
    let_finish(models.front(), before);
    const bool is_scored_again = let_finish(models.back(), after);
    if (before.empty() || after.empty()) {
      return {};
    }
    if (scorer_->metric().compare) {
      scorer_->metric().compare(before, scorer_->base().outcomes);
      if (is_scored_again) {
        scorer_->metric().compare(after, scorer_->base().outcomes);
      }
    }
    if (!scorer_->precision().empty()) {
      details.precisions = {{0, scorer_->precision()}, {1, scorer_->precision()}};
    }
    return {{.name = kStartName, .outcomes = std::move(before)}, {.name = kTunedName, .outcomes = std::move(after)}};
  }

  void use_weights(const ComparedModel& compared, const Work& work) override {
    Model& model = compared.name == kTunedName ? models_->tuned : models_->untuned;
    const auto integers = use_scoring_precision(model);
    const UnbiasedWeights unbiased(model, /*was_trained=*/&model == &models_->tuned && config_->adapter.is_none());
    const std::int64_t batch_size = config_->eval.batch_size;
    work(model, {.batch_size = batch_size,
                 .cache_tokens = training_cache_tokens(model, {.max_requests = batch_size}),
                 .title = "evaluating " + compared.name,
                 .on_progress = parts_->log.show_activity("evaluating")});
  }

  std::optional<Task> training_sample(const ComparedModel& tuned) override {
    const DataLoader& loader = parts_->state.loader;
    if (loader.is_streaming()) {
      return std::nullopt;
    }
    ScoringConfig sample;
    sample.kind = "generation";
    const DatasetConfig& trained = tuned.model.description.dataset;
    sample.max_examples = is_small_and_local(trained) ? 0 : kMostNearestExamples;
    Task task = refines_task(trained)
                    ? document_task(loader.corpora(), loader.options(), parts_->tokenizer, sample, tuned.task.end_tokens,
                                    document_scoring(config_->dataset, parts_->tokenizer))
                    : sample_of_training(*config_, *parts_, tuned.task.end_tokens, sample.max_examples);
    score_lines_as_json(task, sample, trained, loader.corpora(), parts_->tokenizer);
    return task;
  }

  TrainedExamples trained_record(const ComparedModel& /*tuned*/) override {
    TrainedExamples record = trained_examples("", parts_->state.loader.corpora(), parts_->state.loader.options());
    record.add(read_trained_examples(newest_checkpoint(*config_)).value_or(TrainedExamples()));
    return record;
  }

  [[nodiscard]] const Reward* reward() const override { return reward_of(scorer_->metric()); }

 private:
  std::vector<Outcome> score_start(const ComparedModel& start) {
    if (!start.task.origin->has_own_tokens) {
      scorer_->score_base(models_->untuned);
      return scorer_->base().outcomes;
    }
    std::vector<Outcome> outcomes;
    use_weights(start, [&](Model& model, const RunTaskOptions& options) {
      outcomes = score_by_metric(model, {*start.tokenizer, start.task, *parts_->layout.ranks, options});
    });
    return outcomes;
  }

  // Returns none if a signal came.
  std::vector<Outcome> score_by_metric(Model& model, const Scoring& scoring) const {
    auto outcomes = scorer_->metric().score ? scorer_->metric().score(model, scoring) : scoring.run(model);
    return std::move(outcomes).value_or(std::vector<Outcome>());
  }

  // Tells whether it has scored the model again. A run with a reward always has a limit of its own.
  bool let_finish(const ComparedModel& compared, std::vector<Outcome>& outcomes) {
    if (scorer_->config().max_new_tokens > 0 || find_cut_short(compared.task, outcomes, /*is_graded=*/false).empty()) {
      return false;
    }
    std::optional<Task> task;
    use_weights(compared, [&](Model& model, const RunTaskOptions& options) {
      ProcessGroup& ranks = *parts_->layout.ranks;
      task = task_with_room_to_finish(model, {*compared.tokenizer, compared.task, ranks, options}, outcomes, /*is_graded=*/false);
      if (task) {
        outcomes = score_by_metric(model, {*compared.tokenizer, *task, ranks, options});
      }
    });
    return task.has_value();
  }

  const FinetuneConfig* config_;
  const FinetuneParts* parts_;
  const RunModels* models_;
  HeldOutScorer* scorer_;
};

// Describes the model as its folder does, without reading that again.
ComparedModel tuned_of_run(const RunModels& models, const FinetuneParts& parts) {
  const FinetuneConfig& config = models.config;
  const Description trained{.recipe = "finetune",
                            .dataset = as_trained(config.dataset, parts.checkpointer.spec().data),
                            .validation = config.validation,
                            .eval = {},
                            .run = config.job.dump_folder};
  ComparedModel tuned{.name = kTunedName,
                      .model = {models.base, trained, saved_runs_of(config.job)},
                      .tokenizer = &parts.tokenizer,
                      .comparison = plan_comparison(config)};
  tuned.model.source.tokenizer = trained.run / "tokenizer";
  return tuned;
}

// Planning has given `base` the run's tokens and prompt settings. It stands in if the start's files have gone since.
DescribedModel start_of_run(const RunModels& models, ResultDetails& details) {
  const LogFilter said_at_the_start(LogFilter::Drops::kAll);
  DescribedModel start{.source = models.base};
  const std::optional<std::string> failure = failure_of([&] {
    Pretrained source = open_starting_model(newest_checkpoint(models.config), models.config.model.path);
    source.name = models.config.model.path;
    start = with_description(source, saved_runs_of(models.config.job));
  });
  if (failure) {
    details.findings.push_back({.text = "The base no longer opens, so it got the fine-tune's tokens and prompts: " + *failure});
  }
  return start;
}

Task task_with_origin(const HeldOutScorer& scorer, const ComparedModel& tuned, ModelHost& host) {
  const Description& trained = tuned.model.description;
  const DataLoader* validation = scorer.parts().validation;
  Task task = *scorer.task();
  TaskOrigin origin{.dataset = validation_dataset(trained.dataset, trained.validation),
                    .corpora = validation != nullptr ? validation->corpora() : Corpora(),
                    .lines = table_of_lines(task)};
  if (!holds_out_examples(trained.validation) && scorer.parts().world.rank() == 0 &&
      !scorer.parts().state.loader.is_streaming()) {
    const TrainedExamples record = host.trained_record(tuned);
    std::set<std::uint64_t> documents = leaked_documents(origin.corpora, scorer.parts().state.loader.corpora(), record);
    documents.insert(record.hashes.begin(), record.hashes.end());
    origin.is_trained = find_documents(task, documents);
    origin.is_training_data = std::ranges::count(origin.is_trained, false) == 0;
  }
  task.origin = std::make_shared<const TaskOrigin>(std::move(origin));
  return task;
}

Candidate start_beside(const ComparedModel& tuned, const RecipeMetric& metric, const RunModels& models, ResultDetails& details) {
  EvalConfig config;
  static_cast<ScoringConfig&>(config.eval) = tuned.comparison.scoring;
  config.held_out = models.config.validation;
  const bool needs_same_tokens = metric.compare || !tuned.comparison.teacher.empty();
  return start_candidate(start_of_run(models, details), {tuned.model, *tuned.tokenizer, tuned.task, config, needs_same_tokens});
}

void add_details_of_run(const ComparedModel& tuned, const ScoredWeights& scores, const ShippedAnswers& answers,
                        ResultDetails& details) {
  const TaskOrigin& origin = *tuned.task.origin;
  details.records = records_of_examples(tuned.task, origin.dataset, *tuned.tokenizer, origin.corpora);
  if (!holds_out_examples(tuned.model.description.validation)) {
    details.predicted = find_predicted_references(tuned.task, details.records);
  }
  if (answers.are_exact && !scores.confidences.empty()) {
    details.confidence[1] =
        report_confidence(answers.calibration, {.outcomes = scores.outcomes, .confidences = scores.confidences},
                          [](std::uint64_t /*example*/) { return true; });
  }
}

// Both models have the run's tokens.
void add_mixed_in_texts(const HeldOutScorer& scorer, std::span<const ComparedModel> models, ModelHost& host, Results& results) {
  const DataLoader& validation = *scorer.parts().validation;
  const Tokenizer& tokenizer = scorer.parts().tokenizer;
  ResultDetails details = results.details();
  attempt_check(details, "The loss of its plain texts", [&] {
    const Task task = mixed_in_texts_task(validation.corpora(), validation.options(), tokenizer, scorer.config());
    const auto texts = std::make_shared<Results>();
    for (const ComparedModel& compared : models) {
      host.use_weights(compared, [&](Model& model, const RunTaskOptions& options) {
        texts->add(compared.name, task, run_on_this_rank(model, tokenizer, task, options));
      });
    }
    details.texts = texts;
  });
  results.set_details(std::move(details));
}

// Tells whether a signal has cut the work short on any rank.
bool is_stopped_during(ProcessGroup& ranks, const std::function<bool()>& work) {
  std::int64_t is_stopped = 0;
  try {
    is_stopped = work() ? 0 : 1;
  } catch (const Stopped&) {
    is_stopped = 1;
  }
  ranks.barrier();  // has no timeout
  return all_reduce(ranks, is_stopped, ReduceOp::kMax) > 0;
}

}  // namespace

Comparison plan_comparison(const FinetuneConfig& config) {
  return plan_comparison(config.dataset, config.resolved_eval(), config.model.path, config.teacher());
}

Results compare_run(HeldOutScorer& scorer, const ShippedAnswers& answers, const RunModels& models) {
  const World& world = scorer.parts().world;
  RunHost host(models, scorer.parts(), &scorer);
  ComparedModel tuned = tuned_of_run(models, scorer.parts());
  tuned.model.description.has_exact_answers = answers.are_exact;
  tuned.comparison.metric = scorer.metric().name;
  tuned.comparison.higher_is_better = scorer.metric().higher_is_better;
  tuned.task = task_with_origin(scorer, tuned, host);
  ResultDetails details{.main_metric = answers.main_metric, .compares_with_base = true};
  ComparedModel start;
  Candidate own;
  const auto prepare = [&] {
    own = start_beside(tuned, scorer.metric(), models, details);
    start = {.name = kStartName, .model = *own.task.origin->model, .tokenizer = own.tokenizer.get(), .task = own.task};
    if (world.rank() == 0) {
      add_details_of_run(tuned, scorer.latest(), answers, details);
      save_comparison(models.config.job.dump_folder, tuned.comparison);
    }
    return true;
  };
  Results results;
  const auto compare = [&] {
    results = execute_comparison(std::array{start, tuned}, host, details, {.runs_checks = world.rank() == 0});
    if (world.rank() == 0 && !results.models().empty() && scorer.omitted().texts > 0) {
      add_mixed_in_texts(scorer, std::array{start, tuned}, host, results);
    }
  };
  const auto execute = [&] {
    if (scorer.omitted().texts > 0) {
      scorer.score_base(models.untuned);  // validates it in its layout, so not in lockstep
      if (scorer.base().outcomes.empty()) {
        return false;
      }
    }
    run_in_lockstep(models.both(), compare);
    return !results.models().empty();
  };
  return is_stopped_during(world.group(), prepare) || is_stopped_during(world.group(), execute) ? Results() : results;
}

void report_general_questions(const RunModels& models, const FinetuneParts& parts) {
  RunHost host(models, parts, nullptr);
  ResultDetails details;
  const auto ask = [&] {
    const ComparedModel start{.name = kStartName, .model = start_of_run(models, details)};
    ComparedModel tuned = tuned_of_run(models, parts);
    tuned.task.end_tokens = models.base.end_tokens;
    check_general_questions(start, tuned, host, details);
  };
  try {
    if (const std::optional<std::string> failure = failure_of(ask)) {
      log_warning("the general questions could not be asked: {}", *failure);
    }
  } catch (const Stopped&) {
    return;  // the model is saved
  }
  for (const Finding& finding : details.findings) {
    log_detail("{}", finding.text);
  }
  details.general.remedy = run_that_forgets_less(models.config).line();
  warn_of_forgetting(details.general, /*is_detail=*/false);
  if (details.general.were_asked() && !details.general.is_warning()) {
    print_wrapped("\n" + details.general.finding().text + ".\n");
  }
}

}  // namespace rhea
