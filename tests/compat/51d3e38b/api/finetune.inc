// rhea/finetune/base_model.h: as in 3d9d9048

// rhea/finetune/distill/teacher.h: as in 3d9d9048

// rhea/finetune/dpo/preference_objective.h: as in ead3562

// rhea/finetune/dpo/reference.h: as in ead3562

// rhea/finetune/finetuned_model.h: as in ead3562

// rhea/finetune/frozen_model.h: as in ead3562

// rhea/finetune/grpo/policy_gradients.h: as in ead3562

// rhea/finetune/grpo/reward_metric.h: as in 3d9d9048

// rhea/finetune/grpo/rewards.h: as in ead3562

// rhea/finetune/grpo/rollout_steps.h: as in 3d9d9048

// rhea/finetune/grpo/rollouts.h: as in ead3562

// rhea/finetune/grpo/run_reward.h: as in ead3562

// rhea/finetune/plan/finetune_plan.h: as in 3d9d9048

// rhea/finetune/prepare_model.h: as in ead3562

// rhea/finetune/results.h: as in 3d9d9048

// rhea/finetune/score_models.h: as in 3d9d9048

// rhea/finetune/selection/held_out_evaluator.h: as in 3d9d9048

// rhea/finetune/selection/recipe_metric.h: as in ead3562

// rhea/finetune/tuned_defaults.h: as in 3d9d9048
