#include "rhea/finetune/selection/shipped_answers.h"

#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/pictures/character_errors.h"
#include "rhea/eval/pictures/picture_task.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/main_metric.h"
#include "rhea/eval/scores/nearest_example.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/selection/exact_answers.h"
#include "rhea/finetune/selection/held_out_scorer.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/training_state.h"

namespace rhea {
namespace {

bool run_has_exact_answers(const HeldOutScorer& scorer, const Pretrained& base) {
  const Task training = sample_of_training(scorer.training(), scorer.parts(), base.end_tokens, kMostNearestExamples);
  if (!has_responses(training)) {
    return false;
  }
  const std::optional<TableSpec>& table = scorer.parts().checkpointer.spec().data.table;
  if (table && !table->rules.empty() && table->outputs_of_kind(ColumnKind::kProse).size() < table->outputs.size()) {
    return true;
  }
  const std::optional<Task>& held_out = scorer.task();
  return (held_out && held_out->kind == TaskKind::kLabels) || reproduces_references(scorer.latest().outcomes) ||
         has_exact_references(training, scorer.parts().tokenizer);
}

// Also lets numbers decide what is correct.
Results grade_held_out(const HeldOutScorer& scorer, const Task& task, bool are_exact) {
  std::vector<ModelResults> scored = {{.name = "tuned", .outcomes = scorer.latest().outcomes}};
  if (has_pictures(task, scorer.parts().tokenizer) && are_transcriptions(task, scored)) {
    add_character_errors(scored.front().outcomes);
  }
  Results graded;
  graded.add("tuned", task, std::move(scored.front().outcomes));
  if (are_exact) {
    graded.lead_with_exact_match();
  }
  return graded;
}

Calibration fit_on_held_out(const Task& task, const Results& graded, std::span<const Confidence> confidences) {
  if (confidences.empty() || task.constrain) {  // the model is not used under that constraint
    return {};
  }
  const std::vector<GradedConfidence> all = grade_confidences(graded.models().front().outcomes, confidences);
  return Calibration::fit(first_of_each_input(all, number_inputs(task)));
}

// The columns of a table have kinds of their own. A validation file may have other answers than the model has learned.
std::string kind_of_answers(const HeldOutScorer& scorer, const Pretrained& base) {
  if (refines_task(scorer.training().dataset) || is_table(scorer.training().dataset)) {
    return "auto";
  }
  const bool is_of_training =
      holds_out_examples(scorer.training().validation) || scorer.config().kind != "auto" || scorer.config().constrain;
  const Task task =
      scorer.task() && is_of_training ? *scorer.task() : task_of_training(scorer.training(), scorer.parts(), base.end_tokens);
  return has_responses(task) ? std::string(name_of(task.kind)) : "auto";
}

Task documents_of_training(const TrainConfig& training, const FinetuneParts& parts, const std::vector<std::int32_t>& end_tokens,
                           const ScoringConfig& config) {
  const DataLoader& loader = parts.state.loader;
  if (loader.is_streaming() || loader.options().pairs || training.dataset.format == "prompt") {
    return {};
  }
  return document_task(loader.corpora(), loader.options(), parts.tokenizer, config, end_tokens,
                       document_scoring(training.dataset, parts.tokenizer));
}

}  // namespace

Task task_of_training(const TrainConfig& training, const FinetuneParts& parts, const std::vector<std::int32_t>& end_tokens) {
  return documents_of_training(training, parts, end_tokens, ScoringConfig());
}

Task sample_of_training(const TrainConfig& training, const FinetuneParts& parts, const std::vector<std::int32_t>& end_tokens,
                        std::int64_t most) {
  ScoringConfig config;
  config.kind = "generation";
  config.max_examples = most;
  Task task = documents_of_training(training, parts, end_tokens, config);
  task.has_literal_references = true;
  std::vector<bool> lacks_response(task.size);
  for (std::int64_t i = 0; has_responses(task) && i < task.size; ++i) {
    try {
      task.example(i, kUnlimitedContext);
    } catch (const InputError&) {
      lacks_response[i] = true;
    }
  }
  return without_examples(std::move(task), lacks_response);
}

ShippedAnswers measure_answers(HeldOutScorer& scorer, const Pretrained& base) {
  ShippedAnswers answers{.are_exact = run_has_exact_answers(scorer, base), .kind = kind_of_answers(scorer, base)};
  if (const std::optional<Task>& task = scorer.task(); task && has_responses(*task) && !scorer.latest().outcomes.empty()) {
    const Results graded = grade_held_out(scorer, *task, answers.are_exact);
    const bool has_same_kind = answers.kind == "auto" || answers.kind == name_of(task->kind);
    if (has_same_kind && !refines_task(scorer.training().dataset)) {
      answers.main_metric = choose_main_metric(graded.scoreboard());
    }
    if (answers.are_exact) {
      answers.calibration = fit_on_held_out(*task, graded, scorer.latest_with_confidence().confidences);
    }
  }
  return answers;
}

}  // namespace rhea
