// Builds the evaluator of a fine-tune from its config.
#include "rhea/chat/answer_end.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/logged_schemas.h"
#include "rhea/finetune/frozen_model.h"
#include "rhea/finetune/selection/held_out_scorer.h"
#include "rhea/finetune/selection/shipped_answers.h"
#include "rhea/finetune/stop_tokens.h"
#include "rhea/parallel/layout.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/training_state.h"

#include <algorithm>

namespace rhea {
namespace {

// A run's config.toml also has the keep_best that was a default.
bool asks_for_best(const FinetuneConfig& config) {
  const auto origin = config.job.origins.find("eval.keep_best");
  return config.eval.keep_best && (origin == config.job.origins.end() || origin->second >= ValueOrigin::kFile);
}

bool can_evaluate(const FinetuneConfig& config, const FinetuneParts& parts) {
  if (!config.eval.enable || parts.validation != nullptr) {
    return config.eval.enable;
  }
  if (config.unsharded_models().generates && !config.eval.keep_best && config.eval.patience > 0) {
    log_warning("no prompt is held out, so the run cannot stop when its reward stalls (eval.patience)");
  } else if (config.eval.freq > 0 && (asks_for_best(config) || config.eval.patience > 0)) {
    fail_usage("eval.keep_best and eval.patience need examples that the model was not trained on. Set validation.path");
  }
  return false;
}

// Validation by the recipe's metric takes the examples of the evaluation, unless validation.steps sets their number.
EvaluatorConfig validation_scoring(const FinetuneConfig& config, const DataLoader& validation) {
  EvaluatorConfig scoring = config.resolved_eval();
  if (config.validation.steps >= 0) {
    scoring.max_examples = std::max<std::int64_t>(1, config.validation.steps * validation.global_batch_size());
  } else if (!scoring.enable) {
    scoring.max_examples = 0;
  }
  return scoring;
}

}  // namespace

// A validation file may be too small to show that its responses are labels, or lack some of them.
Task task_with_trained_labels(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                              bool keeps_prompts) {
  EvaluatorConfig scoring = config.resolved_eval();
  const DocumentScoring responses = document_scoring(config.dataset, parts.tokenizer, &config.validation);
  const auto build = [&] { return held_out_task(scoring, base, *parts.validation, parts.tokenizer, keeps_prompts, responses); };
  Task task = build();
  const bool decides = !is_table(config.dataset) && !holds_out_examples(config.validation);
  if (!has_responses(task) || !(decides || task.constrain)) {
    return task;
  }
  const Task training = task_of_training(config, parts, base.end_tokens);
  if (scoring.kind == "auto" && training.kind == TaskKind::kLabels && task.kind != TaskKind::kLabels) {
    scoring.kind = "labels";
    task = build();
  }
  allow_trained_labels(task, training);
  return task;
}

EvaluatorSetup evaluator_setup(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                               RecipeMetric metric) {
  const bool keeps_prompts = metric.keeps_prompts;
  EvaluatorSetup setup{.config = config.resolved_eval(), .metric = std::move(metric)};
  const DatasetConfig trained = as_trained(config.dataset, parts.checkpointer.spec().data);
  const std::string end_text = template_answer_end(config.dataset, parts.tokenizer).text;
  const DocumentScoring responses = document_scoring(config.dataset, parts.tokenizer, &config.validation);
  if (can_evaluate(config, parts)) {
    Task task = task_with_trained_labels(config, base, parts, keeps_prompts);
    end_responses_with_text(task, end_text);
    setup.task = with_answer_lists(std::move(task), validation_dataset(config.dataset, config.validation));
    score_lines_as_json(*setup.task, setup.config, trained, parts.validation->corpora(), parts.tokenizer);
    set_table_decoding(*setup.task, setup.config, trained, parts.tokenizer);
    use_logged_schemas(*setup.task, validation_dataset(config.dataset, config.validation), parts.validation->corpora(),
                       parts.tokenizer);
    if (setup.task->constrain) {
      log_warning(
          "eval.constrain limits responses to the answers of the scored data. The model has no such limit in use, so it may "
          "score lower there");
    }
  }
  setup.load_base = [&base, &model = parts.state.model] { return load_base_to_evaluate(base, model); };
  if (parts.validation != nullptr) {
    setup.validation_task = [scoring = validation_scoring(config, *parts.validation), &base, parts, keeps_prompts, trained,
                             end_text, responses] {
      Task task = held_out_task(scoring, base, *parts.validation, parts.tokenizer, keeps_prompts, responses);
      end_responses_with_text(task, end_text);
      score_lines_as_json(task, scoring, trained, parts.validation->corpora(), parts.tokenizer);
      return task;
    };
  }
  return setup;
}

}  // namespace rhea
