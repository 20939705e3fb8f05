// What `rhea validate` and `rhea data inspect` share: they make the run's own plan and loaders, in one process.
#pragma once

#include <rhea/finetune/grpo/reward_metric.h>
#include <rhea/finetune/grpo/rollout_steps.h>
#include <rhea/finetune/plan/finetune_plan.h>
#include <rhea/finetune/selection/held_out_scorer.h>
#include <rhea/train/plan/dry_run.h>

#include <cstdlib>

namespace rhea::cli {

inline World world_of_one() {
  setenv("WORLD_SIZE", "1", /*replace=*/1);
  return World({.device = "cpu"});
}

inline DataLoaders checked_loaders(const PretrainPlan& plan) {
  return build_loaders(plan);
}

// Also checks what the recipe's reward and evaluator need of the examples.
inline DataLoaders checked_loaders(const FinetunePlan& plan) {
  DataLoaders loaders = build_loaders(plan);
  RecipeMetric metric;
  if (const GrpoSection* grpo = plan.config().rollouts()) {
    GrpoSection rewards = *grpo;
    std::erase(rewards.rewards, "program");  // accepts any reference, so it is not started
    rewards.reward_weights.clear();
    check_reward_evaluation(plan.config().eval, check_references(plan, loaders, build_reward(rewards)));
    metric.name = "reward";
  } else if (!plan.config().teacher().empty()) {
    metric.name = "kl";
  } else if (loaders.training().options().pairs) {
    metric.name = "reward_accuracy";
  }
  if (const EvaluatorConfig scoring = plan.config().resolved_eval(); scoring.enable && loaders.validation() != nullptr) {
    const Task task = held_out_task(scoring, plan.base(), *loaders.validation(), plan.tokenizer());
    selection_rule(scoring.metric, task, metric, plan.config().training.seq_len);
  }
  return loaders;
}

}  // namespace rhea::cli
