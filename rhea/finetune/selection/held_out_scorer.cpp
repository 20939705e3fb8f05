#include "rhea/finetune/selection/held_out_scorer.h"

#include "rhea/config/run_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/finetune/selection/length_search.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/inference/cache_size.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/parallel/sharding.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/pretrained/unbiased_weights.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/objectives/step_counts.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/run_log.h"
#include "rhea/train/validate.h"

#include <fmt/ranges.h>
#include <algorithm>
#include <array>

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
    const bool selects_by_responses = task.kind != TaskKind::kPreference;
    scorer += fmt::format(" {} {}", example.prompt.size(), selects_by_responses ? example.max_new_tokens : 0);
    if (!metric.name.empty() && example.columns != "{}") {
      scorer += example.columns;  // a recipe's metric may read them
    }
  }
  if (const auto& own = task.table) {
    scorer += fmt::to_string(fmt::join(own->decoder.copied, " "));
    for (const auto& [name, rule] : own->table.rules) {
      scorer += name_of(rule.kind);
      scorer += can_forgive(rule.kind) && !rule.is_declared ? " literally" : "";
    }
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

OmittedTargets find_omitted_targets(const DataLoader& validation) {
  OmittedTargets omitted;
  for (const auto& corpus : validation.corpora()) {
    const CorpusSplit split(corpus, validation.options());
    omitted.all_tokens += split.num_tokens();
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      if (!split.contains(document)) {
        continue;
      }
      const TargetSpan targets = corpus->targets(document);
      const std::int64_t length = corpus->length(document);
      int responses = 0;
      for (std::int64_t i = 1; i < length; ++i) {
        responses += targets[i] && !targets[i - 1] ? 1 : 0;
      }
      omitted.texts += targets[0] ? 1 : 0;
      omitted.has_earlier_responses |= responses > 1;
    }
  }
  return omitted;
}

TaskResponses responses_with_confidence(Model& model, const Scoring& scoring) {
  return run_task_with_confidence(model, scoring.tokenizer, scoring.task, scoring.ranks, scoring.options)
      .value_or(TaskResponses());
}

}  // namespace

Task held_out_task(const EvaluatorConfig& config, const Pretrained& base, const DataLoader& validation,
                   const Tokenizer& tokenizer, bool keeps_prompts, const DocumentScoring& scoring) {
  const DataLoaderOptions& options = validation.options();
  Task task = document_task(validation.corpora(), options, tokenizer, config, base.end_tokens, scoring);
  log_identical_pairs(validation.corpora(), options);
  task.keeps_prompts = keeps_prompts;
  check_generation_settings(task, config);
  if (options.split == Split::kHeldOut) {
    task.dataset += " (held out)";
  }
  return task;
}

SelectionRule selection_rule(const std::string& asked, const Task& task, const RecipeMetric& own, std::int64_t context) {
  std::vector<std::string> names = selectable_metrics_of(task, context);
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
               name_of(task.kind), fmt::join(names, ", "));
  }
  rule.metric = {.name = name,
                 .higher_is_better = name == own.name ? own.higher_is_better : traits_of(name).higher_is_better.value()};
  return rule;
}

HeldOutScorer::HeldOutScorer(const TrainConfig& training, EvaluatorSetup setup, const FinetuneParts& parts)
    : training_(&training), setup_(std::move(setup)), parts_(parts) {
  if (!task()) {
    return;
  }
  if (!metric().name.empty()) {
    setup_.task->own_scores[metric().name] = metric().higher_is_better;
  }
  is_continued_ = find_continued_examples(*task());
  id_ = identify_scorer(*task(), metric(), training);
  if (trains_on_loss() && task()->kind != TaskKind::kText && parts.validation != nullptr) {
    omitted_ = find_omitted_targets(*parts.validation);
  }
  if (omitted_.any()) {
    id_.scorer = fmt::format("{:016x}", xxh64(fmt::format("{} {} {}", id_.scorer, hash_of_tokens(parts.validation->corpora()),
                                                          training.validation.steps)));
  }
}

void HeldOutScorer::use_weights(Model& model, const std::function<void()>& work) {
  if (&model == &parts_.state.model) {
    gather_to_evaluate(model, parts_.layout);
  }
  run_in_lockstep(std::array{&model}, [&] {
    const auto integers = use_scoring_precision(model);
    const UnbiasedWeights unbiased(model);
    precision_ = integers ? integer_precision_name("auto") : precision_name(model);
    work();
  });
}

Scoring HeldOutScorer::prepare_scoring(Model& model, const Task& task, const std::string& title, bool generates) {
  return {.tokenizer = parts_.tokenizer,
          .task = task,
          .ranks = *parts_.layout.ranks,
          .options = {.batch_size = setup_.config.batch_size,
                      .cache_tokens = training_cache_tokens(model, {.max_requests = setup_.config.batch_size}),
                      .generates = generates,
                      .title = "evaluating " + title,
                      .on_progress = parts_.log.show_activity("evaluating")}};
}

// Returns no outcomes if a signal came.
TaskResponses HeldOutScorer::run(Model& model, const Task& task, const std::string& title, bool generates) {
  TaskResponses responses;
  use_weights(model, [&] {
    const Scoring scoring = prepare_scoring(model, task, title, generates);
    if (setup_.metric.score && generates) {
      responses.outcomes = setup_.metric.score(model, scoring).value_or(std::vector<Outcome>());
    } else {
      responses = responses_with_confidence(model, scoring);
    }
  });
  if (setup_.metric.compare && !responses.outcomes.empty() && responses.outcomes.size() == base_.outcomes.size()) {
    setup_.metric.compare(responses.outcomes, base_.outcomes);
  }
  return responses;
}

const ScoredWeights& HeldOutScorer::latest_with_confidence() {
  if (latest_.confidences.empty() && !latest_.outcomes.empty() && !latest_.outcomes.front().generated.empty()) {
    Model& model = parts_.state.model;
    TaskResponses again;
    use_weights(model, [&] {
      again = responses_with_confidence(model, prepare_scoring(model, *task(), "the confidence", /*generates=*/true));
    });
    if (std::ranges::equal(again.outcomes, latest_.outcomes, {}, &Outcome::generated, &Outcome::generated)) {
      latest_.confidences = std::move(again.confidences);
    }
  }
  return latest_;
}

// Returns false if a signal came.
bool HeldOutScorer::add_validation_loss(ScoredWeights& scores, Model& model, const Layout& layout) {
  const auto result = validate(model, *parts_.validation, training_->validation.steps, layout, parts_.world.device());
  scores.validation_loss = result.value_or(ValidationResult()).loss;
  return result.has_value();
}

// The task's own metrics judge a language model, which such a recipe does not train.
bool HeldOutScorer::selects_by_objective() const {
  const bool has_other_metric = config().metric != "auto" || (!metric().name.empty() && !training_->training.find_length);
  return objective_ != nullptr && !is_default_objective(*objective_) && parts_.validation != nullptr && !has_other_metric;
}

bool HeldOutScorer::trains_on_loss() const {
  return metric().name.empty() && task()->kind != TaskKind::kPreference && !selects_by_objective();
}

// Returns false if a signal came.
bool HeldOutScorer::add_objective(ScoredWeights& scores) {
  const auto result = validate(parts_.state.model, *parts_.validation, training_->validation.steps, parts_.layout,
                               parts_.world.device(), *objective_, /*on_progress=*/{});
  if (result) {
    scores.objective = result->loss;
  }
  return result.has_value();
}

ScoredWeights HeldOutScorer::score(std::int64_t step, bool generates) {
  Model& model = parts_.state.model;
  ScoredWeights scores{.step = step, .checksum = weight_checksum(model)};
  if (selects_by_objective() && !add_objective(scores)) {
    return scores;
  }
  if (!omitted_.any() || add_validation_loss(scores, model, parts_.layout)) {
    TaskResponses responses = run(model, *task(), fmt::format("step {}", step), generates);
    scores.outcomes = std::move(responses.outcomes);
    scores.confidences = std::move(responses.confidences);
  }
  return scores;
}

std::vector<Outcome> HeldOutScorer::score_trained_examples() {
  const DataLoader& loader = parts_.state.loader;
  EvaluatorConfig scoring;
  scoring.kind = "generation";
  const auto score_examples = [&] {
    const Task trained = document_task(loader.corpora(), loader.options(), parts_.tokenizer, scoring, task()->end_tokens,
                                       {.format = task()->format});
    return run(parts_.state.model, trained, "the training examples", /*generates=*/false).outcomes;
  };
  std::vector<Outcome> sample = score_examples();
  if (std::ssize(sample) < scoring.max_examples || !are_learned(sample, /*probability=*/0)) {
    return sample;
  }
  scoring.max_examples = 0;  // the sample may lack a rare kind of response
  return score_examples();
}

bool HeldOutScorer::model_has(std::int64_t checksum) {
  const std::int64_t differs = weight_checksum(parts_.state.model) == checksum ? 0 : 1;
  return all_reduce(*parts_.layout.ranks, differs, ReduceOp::kMax) == 0;
}

const ScoredWeights& HeldOutScorer::score_once(std::int64_t step) {
  if (latest_.step != step || latest_.outcomes.empty() || !model_has(latest_.checksum)) {
    latest_ = score(step);
  }
  return latest_;
}

void HeldOutScorer::score_base(Model& base) {
  if (!task() || !base_.outcomes.empty()) {
    return;
  }
  const Layout layout = base.sharding() != nullptr ? base.sharding()->layout : Layout(*parts_.layout.ranks);
  if (omitted_.texts == 0 || add_validation_loss(base_, base, layout)) {
    base_.outcomes = run(base, *task(), "the base model").outcomes;
  }
}

bool HeldOutScorer::score_base_if_needed() {
  if (!metric().compare || !base_.outcomes.empty()) {
    return true;
  }
  score_base(*setup_.load_base());
  return !base_.outcomes.empty();
}

std::int64_t HeldOutScorer::num_documents() const {
  return std::ranges::count(is_continued_, false) + omitted_.texts;
}

std::int64_t HeldOutScorer::tokens() const {
  std::int64_t tokens = 0;
  for (std::int64_t i = 0; i < setup_.task->size; ++i) {
    if (is_continued_[i]) {
      continue;  // the engine shares its tokens with the next example
    }
    for (const Continuation& scored : setup_.task->example(i, training_->training.seq_len).scored) {
      tokens += std::ssize(scored.tokens);
    }
  }
  if (omitted_.any()) {
    DataLoader& validation = *parts_.validation;
    const std::int64_t rows = validation_steps(validation, training_->validation.steps) * validation.global_batch_size();
    tokens += std::min(omitted_.all_tokens, rows * training_->training.seq_len);
  }
  return tokens;
}

void HeldOutScorer::validate_by_metric() {
  Progress& progress = parts_.state.progress;
  if (!setup_.validation_task || progress.stopped) {
    return;
  }
  if (!setup_.metric.score || setup_.metric.name.empty()) {
    fail("the evaluator can validate only by a RecipeMetric with a name and a score function");
  }
  if (!validation_task_) {
    validation_task_ = setup_.validation_task();
  }
  const double start = monotonic_seconds();
  const bool is_same_task = setup_.task && setup_.task->size == validation_task_->size;
  const std::vector<Outcome> outcomes = is_same_task ? score_once(progress.step).outcomes
                                                     : run(parts_.state.model, *validation_task_, "the validation set").outcomes;
  progress.stopped = outcomes.empty();
  if (progress.stopped) {
    return;
  }
  ValidationResult result{.targets = std::ssize(outcomes), .seconds = monotonic_seconds() - start};
  double sum = 0;
  for (const Outcome& outcome : outcomes) {
    sum += outcome.scores.at(setup_.metric.name);
    result.tokens += std::ssize(outcome.generated);
  }
  const double mean = sum / static_cast<double>(outcomes.size());
  result.loss = setup_.metric.higher_is_better ? -mean : mean;
  result.metrics = {{setup_.metric.name, mean}};
  parts_.log.log(progress, result);
}

}  // namespace rhea
