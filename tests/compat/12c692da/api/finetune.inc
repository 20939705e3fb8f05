// rhea/finetune/base_model.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 51)
#include <rhea/finetune/classifier/classifier.h>
namespace rhea {
static_assert(sizeof(rhea::ClassifierRun) > 0);
LINKS(&construct<rhea::ClassifierRun, const ClassifierConfig &, const World &>);
LINKS(static_cast<Member<rhea::ClassifierRun, rhea::ClassifierRun::Parts &() const>>(&rhea::ClassifierRun::parts));
static_assert(sizeof(rhea::LabelHead) > 0);
LINKS(&construct<rhea::LabelHead, std::shared_ptr<const FittedHead>>);
LINKS(static_cast<Member<rhea::LabelHead, const FittedHead &() const>>(&rhea::LabelHead::fitted));
LINKS(static_cast<Pointer<at::Tensor(ClassifierRun &)>>(&rhea::compute_states));
LINKS(static_cast<Pointer<LabelHead(const ClassifierRun &, const at::Tensor &)>>(&rhea::fit_head));
LINKS(static_cast<Pointer<void(ClassifierRun &, const LabelHead &)>>(&rhea::write_results));
}
#endif

// rhea/finetune/distill/teacher.h: as in 3d9d9048

// rhea/finetune/dpo/preference_objective.h: as in ead3562

// rhea/finetune/dpo/reference.h: as in ead3562

// rhea/finetune/finetuned_model.h: as in ead3562

// rhea/finetune/frozen_model.h: as in ead3562

// rhea/finetune/grpo/episodes.h: as in dbd1301c

// rhea/finetune/grpo/policy_gradients.h: as in dbd1301c

// rhea/finetune/grpo/reward_metric.h: as in 3d9d9048

// rhea/finetune/grpo/rewards.h: as in ead3562

// rhea/finetune/grpo/rollout_steps.h: as in dbd1301c

// rhea/finetune/grpo/rollouts.h: as in ead3562

// rhea/finetune/grpo/run_reward.h: as in ead3562

// rhea/finetune/plan/finetune_plan.h: as in 3d9d9048

// rhea/finetune/prepare_model.h: as in ead3562

// rhea/finetune/results.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 67)
#include <rhea/finetune/score_models.h>
namespace rhea {
LINKS(static_cast<Pointer<Results(const EvalConfig &, std::span<const Candidate>, const World &)>>(&rhea::score_models));
LINKS(static_cast<Pointer<void(const EvalConfig &, std::span<const Candidate>, Results &)>>(&rhea::add_details_of_data));
LINKS(static_cast<Pointer<void(const Results &, const std::filesystem::path &)>>(&rhea::report_results));
}
#endif

// rhea/finetune/selection/held_out_evaluator.h: as in dbd1301c

// rhea/finetune/selection/recipe_metric.h: as in ead3562

// rhea/finetune/tuned_defaults.h: as in 3d9d9048
