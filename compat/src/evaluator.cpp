// The evaluator of recipes that set RunContext::evaluator, as forwarders to HeldOutEvaluator.
#include "rhea/train/evaluation/evaluator.h"

#include "rhea/config/finetune_config.h"
#include "rhea/finetune/distill/teacher.h"
#include "rhea/finetune/dpo/preference_objective.h"
#include "rhea/finetune/grpo/reward_metric.h"
#include "rhea/train/grpo/reward_evaluator.h"
#include "rhea/train/run/bookkeeping.h"
#include "rhea/train/run/finetune_results.h"

#include "rhea/data/loader/data_loader.h"
#include "rhea/finetune/plan/finetune_plan.h"

namespace rhea {
namespace {

RecipeMetric metric_of(ExtraScores extra, bool has_pairs) {
  if (!extra.add_rewards && extra.teacher == nullptr) {
    return has_pairs ? reward_accuracy_metric() : RecipeMetric();
  }
  RecipeMetric metric{.name = "reward"};
  if (extra.teacher != nullptr) {
    metric = teacher_kl_metric(*extra.teacher);
  }
  metric.keeps_prompts = extra.add_rewards != nullptr;
  metric.score = [extra = std::move(extra)](Model& model, Scoring scoring) {
    scoring.options.teacher = extra.teacher;
    auto outcomes = scoring.run(model);
    if (outcomes && extra.add_rewards) {
      extra.add_rewards(scoring.task, *outcomes);
    }
    return outcomes;
  };
  return metric;
}

std::shared_ptr<HeldOutEvaluator> evaluator_on(EvaluatorConfig config, Task task, RunContext& run, ExtraScores extra) {
  RecipeMetric metric = metric_of(std::move(extra), task.kind == TaskKind::kPreference);
  return std::make_shared<HeldOutEvaluator>(run.config, EvaluatorSetup{std::move(config), std::move(task), std::move(metric)},
                                            finetune_parts(run));
}

// Takes run.config, because the caller's config need not outlive the evaluator.
std::shared_ptr<Evaluator> resumed(EvaluatorSetup setup, RunContext& run) {
  if (!setup.task) {
    return nullptr;
  }
  auto forwarder =
      std::make_shared<Evaluator>(std::make_shared<HeldOutEvaluator>(run.config, std::move(setup), finetune_parts(run)), run);
  forwarder->evaluate_if_due();
  return forwarder;
}

}  // namespace

Evaluator::Evaluator(EvaluatorConfig config, Task task, RunContext& run)
    : Evaluator(std::move(config), std::move(task), run, {}) {}

Evaluator::Evaluator(EvaluatorConfig config, Task task, RunContext& run, ExtraScores extra)
    : Evaluator(evaluator_on(std::move(config), std::move(task), run, std::move(extra)), run) {}

// It resumes at its first use, which follows score_reference().
Evaluator::Evaluator(std::shared_ptr<HeldOutEvaluator> evaluator, RunContext& run) : evaluator_(std::move(evaluator)) {
  evaluate_if_due_ = [evaluator = evaluator_, &progress = run.state.progress] {
    evaluator->resume();
    evaluator->evaluate_if_due();
    progress.stopped_early = evaluator->is_out_of_patience();
  };
}

void Evaluator::score_reference(Model& base) {
  evaluator_->score_base(base);
}

bool Evaluator::select_result() {
  evaluator_->resume();
  evaluator_->evaluate_last_step();
  evaluator_->restore_best();
  return !evaluator_->was_interrupted();
}

std::string Evaluator::compare_with(Model& base) {
  evaluator_->score_base(base);
  return evaluator_->compare_with_base();
}

std::shared_ptr<Evaluator> build_evaluator(const FinetuneConfig& config, const Pretrained& base, RunContext& run,
                                           ExtraScores extra) {
  const bool has_pairs = run.validation != nullptr && run.validation->options().pairs;
  return resumed(evaluator_setup(config, base, finetune_parts(run), metric_of(std::move(extra), has_pairs)), run);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the released signature
std::shared_ptr<Evaluator> build_reward_evaluator(GrpoConfig config, const Pretrained& base, RunContext& run,
                                                  const Reward& reward, bool has_references) {
  return resumed(evaluator_setup(config, base, finetune_parts(run), reward_metric(config.eval, reward, has_references, run)),
                 run);
}

void write_results(RunContext& run, const FinetuneConfig& config, const Pretrained& base) {
  if (!run.evaluator) {
    HeldOutEvaluator none(config, {.config = config.eval}, finetune_parts(run));
    write_results(config, base, finetune_parts(run), none);
    return;
  }
  run.evaluator->select_result();
  write_results(config, base, finetune_parts(run), run.evaluator->held_out());
}

}  // namespace rhea
