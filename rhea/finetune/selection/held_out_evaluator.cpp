#include "rhea/finetune/selection/held_out_evaluator.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/run_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run_log.h"
#include "rhea/train/validate.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

ScorerId identify_scorer(const Task& task, const RecipeMetric& metric, const TrainConfig& training) {
  std::string examples = fmt::format("{} {}", name_of(task.kind), task.constrain);
  std::string scorer = fmt::format("{} {} {}", metric.name, training.training.seq_len, task.end_tokens);
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, training.training.seq_len);
    for (const Continuation& scored : example.scored) {
      examples += std::to_string(xxh64(fmt::to_string(fmt::join(scored.tokens, " "))));
    }
    scorer += fmt::format(" {} {}", example.prompt.size(), example.max_new_tokens);
  }
  for (const Setting& setting : settings_of(training)) {
    if (std::ranges::count(metric.keys, setting.name) > 0) {
      scorer += fmt::format(" {}={}", setting.name, setting.value);
    }
  }
  return {.examples = fmt::format("{:016x}", xxh64(examples)), .scorer = fmt::format("{:016x}", xxh64(examples + scorer))};
}

std::vector<std::string> selectable_metrics_of(const Task& task, std::int64_t context) {
  std::vector<std::string> names = selectable_metrics(task.kind);
  std::vector<std::string> references;
  for (std::int64_t i = 0; i < task.size; ++i) {
    references.push_back(task.example(i, context).reference);
  }
  switch (answer_structure(task, references)) {
    case AnswerStructure::kJson: names.emplace_back("json_match"); break;
    case AnswerStructure::kToolCalls: names.emplace_back("tool_call_match"); break;
    case AnswerStructure::kSomeToolCalls:
    case AnswerStructure::kNone: break;
  }
  return names;
}

SelectionRule selection_rule(const std::string& asked, TaskKind kind, std::vector<std::string> names, const RecipeMetric& own) {
  SelectionRule rule;
  if (!own.tie_break.empty()) {
    rule.tie_break = {.name = own.tie_break, .higher_is_better = own.higher_is_better};
  }
  if (!own.name.empty()) {
    names.insert(names.begin(), own.name);
  }
  const std::string& name = asked == "auto" ? names.front() : asked;
  if (std::ranges::count(names, name) == 0) {
    fail_usage("eval.metric = {}: this recipe scores the validation set as {}, with {}. Change eval.metric or eval.kind", asked,
               name_of(kind), fmt::join(names, ", "));
  }
  rule.metric = {.name = name, .higher_is_better = name == own.name ? own.higher_is_better : name != "loss"};
  return rule;
}

}  // namespace

HeldOutEvaluator::HeldOutEvaluator(const TrainConfig& training, EvaluatorSetup setup, const FinetuneParts& parts)
    : training_(&training),
      config_(std::move(setup.config)),
      task_(std::move(setup.task)),
      build_validation_task_(std::move(setup.validation_task)),
      load_base_(std::move(setup.load_base)),
      metric_(std::move(setup.metric)),
      parts_(parts),
      folder_(training.job.dump_folder) {
  config_.keep_best = config_.keep_best || config_.patience > 0;  // the last weights of a run that stopped early are not its best
  if (task_) {
    if (!metric_.name.empty()) {
      task_->own_scores[metric_.name] = metric_.higher_is_better;
    }
    id_ = identify_scorer(*task_, metric_, training);
    rule_ = selection_rule(config_.metric, task_->kind, selectable_metrics_of(*task_, training.training.seq_len), metric_);
  }
  begin_length_search();
}

// Returns no outcomes if a signal came.
std::vector<Outcome> HeldOutEvaluator::score(Model& model, const Task& task, const std::string& title, bool generates) {
  constexpr std::int64_t kCachedSequences = 8;  // take less memory than the activations of one sequence in training
  if (&model == &parts_.state.model) {
    gather_weights(parts_.layout);
  }
  const Scoring scoring{.tokenizer = parts_.tokenizer,
                        .task = task,
                        .ranks = *parts_.layout.ranks,
                        .options = {.batch_size = config_.batch_size,
                                    .cache_tokens = kCachedSequences * training_->training.seq_len,
                                    .generates = generates,
                                    .title = "evaluating " + title,
                                    .on_progress = parts_.log.show_activity("evaluating")}};
  auto outcomes = metric_.score && generates ? metric_.score(model, scoring) : scoring.run(model);
  if (!outcomes) {
    return {};
  }
  if (metric_.compare && outcomes->size() == base_outcomes_.size()) {
    metric_.compare(*outcomes, base_outcomes_);
  }
  return std::move(*outcomes);
}

const HeldOutEvaluator::Evaluation& HeldOutEvaluator::score_current_step() {
  const std::int64_t step = parts_.state.progress.step;
  if (latest_.step != step || latest_.outcomes.empty()) {
    latest_ = {.step = step, .outcomes = score(parts_.state.model, *task_, fmt::format("step {}", step))};
  }
  return latest_;
}

void HeldOutEvaluator::score_base(Model& base) {
  if (task_ && base_outcomes_.empty()) {
    base_outcomes_ = score(base, *task_, "the base model");
  }
}

// Also logs the scores.
EvalEntry HeldOutEvaluator::entry_of(const Evaluation& evaluation) const {
  std::vector<Metric> metrics = compute_metrics(*task_, evaluation.outcomes);
  if (ranks_as_search_) {
    metrics.push_back(reference_probability(evaluation.outcomes));
  }
  std::string line = fmt::format("eval step: {:2}", evaluation.step);
  for (const Metric& metric : metrics) {
    line += fmt::format("  {}: {}", metric.name, metric_text(metric));
  }
  log_info("{}", line);
  return make_eval_entry(evaluation.step, id_, metrics);
}

void HeldOutEvaluator::record(const Evaluation& evaluation) {
  const EvalEntry entry = entry_of(evaluation);
  if (config_.keep_best && (!best_ || is_better(entry, *best_, rule_))) {
    keep_as_best(entry);
  }
  add_to_history(entry);
}

void HeldOutEvaluator::add_to_history(const EvalEntry& entry) {
  insert_entry(history_, entry);
  if (parts_.world.rank() == 0) {
    write_eval_entries(folder_ / kHistoryName, history_);
  }
}

// Saves the weights that the model has now, as those of the entry's step.
void HeldOutEvaluator::keep_as_best(const EvalEntry& entry) {
  const TrainingState& state = parts_.state;
  Progress progress = state.progress;
  progress.step = entry.step;
  const TrainingState at_that_step{state.model,     state.optimizer, progress,  state.loader,
                                   state.precision, state.guard,     state.base};
  parts_.checkpointer.save_weights(at_that_step, folder_ / kBestName, {{kBestScoresName, entry.line}});
  best_ = entry;
}

void HeldOutEvaluator::load_weights(const std::filesystem::path& checkpoint) {
  restore_model(parts_.state, checkpoint);
  gather_weights(parts_.layout);  // no unsharded copy of the former weights may stay
  has_other_weights_ = true;
}

bool HeldOutEvaluator::trains_on_loss() const {
  return metric_.name.empty() && task_->kind != TaskKind::kPreference;
}

bool HeldOutEvaluator::is_probe_due() const {
  const Progress& progress = parts_.state.progress;
  const std::int64_t probe = probe_step(progress.planned_steps);  // moves a little, as the length of an epoch is an estimate
  const bool has_probed = !history_.empty() && history_.back().step > probe * 9 / 10;
  return config_.freq == 0 && !search_ && trains_on_loss() && probe > 0 && progress.step >= probe && !has_probed;
}

void HeldOutEvaluator::evaluate_if_due() {
  score_if_due();
  update_length();
}

void HeldOutEvaluator::score_if_due() {
  Progress& progress = parts_.state.progress;
  if (!task_ || progress.step == 0 || progress.stopped || find_entry(history_, progress.step) != nullptr) {
    return;
  }
  const double start = monotonic_seconds();
  Evaluation evaluation;
  if (config_.freq > 0 && progress.step % config_.freq == 0) {
    evaluation = score_current_step();
  } else if (is_check_due() || is_probe_due()) {
    const std::string title = fmt::format("step {}", progress.step);
    evaluation = {.step = progress.step, .outcomes = score(parts_.state.model, *task_, title, /*generates=*/false)};
  } else {
    return;
  }
  progress.stopped = evaluation.outcomes.empty();
  if (!progress.stopped) {
    record(evaluation);
  }
  parts_.log.exclude(monotonic_seconds() - start);
}

bool HeldOutEvaluator::is_out_of_patience() const {
  const std::int64_t step = parts_.state.progress.step;
  if (!task_ || config_.patience == 0 || config_.freq == 0 || step % config_.freq != 0 || find_entry(history_, step) == nullptr) {
    return false;
  }
  return evaluations_since_best(history_, id_.examples, rule_, config_.freq) >= config_.patience;
}

void HeldOutEvaluator::evaluate_last_step() {
  const Progress& progress = parts_.state.progress;
  if (!task_ || progress.stopped) {
    return;
  }
  if (parts_.world.rank() == 0) {
    std::filesystem::remove(folder_ / kEvalResultsName);  // of an earlier end of this run
  }
  if (metric_.compare && load_base_ && base_outcomes_.empty()) {
    score_base(*load_base_());
  }
  const bool is_recorded = latest_.step == progress.step && find_entry(history_, progress.step) != nullptr;
  was_interrupted_ = score_current_step().outcomes.empty();
  if (!was_interrupted_ && !is_recorded) {
    record(latest_);
  }
}

void HeldOutEvaluator::restore_best() {
  if (!best_ || parts_.state.progress.stopped || was_interrupted_) {
    return;
  }
  warn_of_lost_best();
  // The step alone does not tell: best/ may be from before a resume that changed the training.
  if (const EvalEntry* last = find_entry(history_, parts_.state.progress.step); last != nullptr && last->line == best_->line) {
    return;
  }
  log_info("step {} had the best {}: the results are written from its weights", best_->step,
           ranks_as_search_ ? "held-out scores" : rule_.metric.name);
  load_weights(folder_ / kBestName / step_folder_name(best_->step));
  latest_ = {.step = best_->step, .outcomes = score(parts_.state.model, *task_, fmt::format("step {}", best_->step))};
  was_interrupted_ = latest_.outcomes.empty();
}

void HeldOutEvaluator::validate() {
  Progress& progress = parts_.state.progress;
  if (!build_validation_task_ || progress.stopped) {
    return;
  }
  if (!metric_.score || metric_.name.empty()) {
    fail("the evaluator can validate only by a RecipeMetric with a name and a score function");
  }
  if (!validation_task_) {
    validation_task_ = build_validation_task_();
  }
  const double start = monotonic_seconds();
  const bool is_same_task = task_ && task_->size == validation_task_->size;
  const std::vector<Outcome> outcomes =
      is_same_task ? score_current_step().outcomes : score(parts_.state.model, *validation_task_, "the validation set");
  progress.stopped = outcomes.empty();
  if (progress.stopped) {
    return;
  }
  ValidationResult result{.targets = std::ssize(outcomes), .seconds = monotonic_seconds() - start};
  double sum = 0;
  for (const Outcome& outcome : outcomes) {
    sum += outcome.scores.at(metric_.name);
    result.tokens += std::ssize(outcome.generated);
  }
  const double mean = sum / static_cast<double>(outcomes.size());
  result.loss = metric_.higher_is_better ? -mean : mean;
  result.metrics = {{metric_.name, mean}};
  parts_.log.log(progress, result);
}

void HeldOutEvaluator::validate_if_due() {
  if (parts_.state.progress.step % training_->validation.freq == 0) {
    validate();
  }
}

void HeldOutEvaluator::validate_last_step() {
  if (parts_.state.progress.step % training_->validation.freq != 0) {
    validate();
  }
}

}  // namespace rhea
