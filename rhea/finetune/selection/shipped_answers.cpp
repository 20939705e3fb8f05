#include "rhea/finetune/selection/shipped_answers.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log_filter.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/exact_answers.h"
#include "rhea/eval/scores/nearest_example.h"
#include "rhea/eval/scores/results.h"
#include "rhea/finetune/selection/earlier_scoring.h"
#include "rhea/finetune/selection/held_out_scorer.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/training_state.h"

namespace rhea {
namespace {

bool run_has_exact_answers(const HeldOutScorer& scorer, const Pretrained& base) {
  const Task training = sample_of_training(scorer, base.end_tokens, kMostNearestExamples);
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

// A run of an earlier release keeps its calibration, unless the repeats are enough to mislead.
Calibration fit_on_held_out(const Task& task, const ScoredWeights& scores, const DatasetSpec& spec) {
  if (scores.confidences.empty() || task.constrain) {  // the model is not used under that constraint
    return {};
  }
  Results graded;  // which lets numbers decide what is correct
  graded.add("tuned", task, scores.outcomes);
  const std::vector<GradedConfidence> all = grade_confidences(graded.models().front().outcomes, scores.confidences);
  const std::vector<std::int64_t> inputs = spec.describes_columns ? number_inputs(task) : repeated_inputs(task);
  return Calibration::fit(first_of_each_input(all, inputs),
                          spec.has_robust_confidence ? PlattMethod::kRobust : PlattMethod::kPlain);
}

}  // namespace

Task sample_of_training(const HeldOutScorer& scorer, const std::vector<std::int32_t>& end_tokens, std::int64_t most) {
  const DataLoader& loader = scorer.parts().state.loader;
  if (loader.is_streaming() || loader.options().pairs || scorer.training().dataset.format == "prompt") {
    return {};  // these runs imitate no response
  }
  const LogFilter not_evaluated(LogFilter::Drops::kAll);
  ScoringConfig config;
  config.kind = "generation";
  config.max_examples = most;
  Task task = document_task(loader.corpora(), loader.options(), scorer.parts().tokenizer, config, end_tokens,
                            {.responses = scored_responses_of_run(scorer.training(), scorer.parts())});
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
  if (!spec_of(scorer.training().dataset).measures_answers) {
    return {};
  }
  ShippedAnswers answers{.are_measured = true, .are_exact = run_has_exact_answers(scorer, base)};
  if (const std::optional<Task>& task = scorer.task(); task && answers.are_exact) {
    answers.calibration = fit_on_held_out(*task, scorer.latest_with_confidence(), spec_of(scorer.training().dataset));
  }
  const std::optional<ResultRecord> earlier = read_result_record(scorer.training().job.dump_folder);
  return earlier && !earlier->settings.contains(kExactAnswersSetting) ? ShippedAnswers() : answers;
}

}  // namespace rhea
