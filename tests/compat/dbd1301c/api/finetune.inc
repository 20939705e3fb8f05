// rhea/finetune/base_model.h: as in 3d9d9048

// rhea/finetune/distill/teacher.h: as in 3d9d9048

// rhea/finetune/dpo/preference_objective.h: as in ead3562

// rhea/finetune/dpo/reference.h: as in ead3562

// rhea/finetune/finetuned_model.h: as in ead3562

// rhea/finetune/frozen_model.h: as in ead3562

#if (!defined(SECTION) || SECTION == 52)
#include <rhea/finetune/grpo/episodes.h>
namespace rhea {
static_assert(sizeof(rhea::Episodes) > 0);
LINKS(&construct<rhea::Episodes, std::shared_ptr<EpisodeBatch>>);
LINKS(static_cast<Member<rhea::Episodes, std::span<Rollout>() const>>(&rhea::Episodes::rollouts));
LINKS(static_cast<Member<rhea::Episodes, const EpisodeBatch &() const>>(&rhea::Episodes::batch));
static_assert(sizeof(rhea::EpisodeSampler) > 0);
LINKS(&construct<rhea::EpisodeSampler, const FinetunePlan &, TrainingRun &, const Reward &>);
LINKS(static_cast<Member<rhea::EpisodeSampler, Episodes(std::span<const Batch>, const DataPosition &)>>(&rhea::EpisodeSampler::sample));
}
#endif

#if (!defined(SECTION) || SECTION == 53)
#include <rhea/finetune/grpo/policy_gradients.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const GrpoSection &, const Pretrained &, const Provenance &, const Model &)>>(&rhea::load_reference_model));
LINKS(static_cast<Pointer<StepLosses(Model &, Model *, std::span<const Rollout>, const GrpoConfig &, const Layout &, MixedPrecision &)>>(&rhea::compute_policy_gradients));
LINKS(static_cast<Pointer<StepLosses(Model &, Model *, const Episodes &, const GrpoConfig &, const Layout &, MixedPrecision &)>>(&rhea::compute_policy_gradients));
}
#endif

// rhea/finetune/grpo/reward_metric.h: as in 3d9d9048

// rhea/finetune/grpo/rewards.h: as in ead3562

#if (!defined(SECTION) || SECTION == 56)
#include <rhea/finetune/grpo/rollout_steps.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const DataLoader &, const Reward &, const Tokenizer &, const Pretrained &)>>(&rhea::check_references));
LINKS(static_cast<Pointer<bool(const FinetunePlan &, const DataLoaders &, const Reward &)>>(&rhea::check_references));
LINKS(static_cast<Pointer<bool(const Task &, const Reward &, bool)>>(&rhea::check_references));
LINKS(static_cast<Pointer<RolloutOptions(const GrpoSection &, const Pretrained &, const RunContext &)>>(&rhea::rollout_options));
LINKS(static_cast<Pointer<std::vector<Rollout>(RunContext &, std::span<const Batch>, const RolloutOptions &)>>(&rhea::sample_rollouts));
LINKS(static_cast<Pointer<void(RunContext &, std::span<Rollout>, const Reward &, const DataPosition &)>>(&rhea::score_rollouts));
LINKS(static_cast<Pointer<void(RunContext &, HeldOutEvaluator &)>>(&rhea::end_run));
static_assert(sizeof(rhea::RolloutLog) > 0);
LINKS(&construct<rhea::RolloutLog, const GrpoSection &, RunContext &>);
LINKS(static_cast<Member<rhea::RolloutLog, void(std::span<const Rollout>, StepTotals &)>>(&rhea::RolloutLog::add));
LINKS(static_cast<Member<rhea::RolloutLog, void(const Episodes &, StepTotals &)>>(&rhea::RolloutLog::add));
}
#endif

// rhea/finetune/grpo/rollouts.h: as in ead3562

#if (!defined(SECTION) || SECTION == 58)
#include <rhea/finetune/grpo/run_reward.h>
namespace rhea {
LINKS(static_cast<Pointer<std::optional<Reward>(const EvalConfig &, const Task &)>>(&rhea::build_run_reward));
LINKS(static_cast<Pointer<std::optional<Reward>(const EvalConfig &, const Task &, SavedRuns &)>>(&rhea::build_run_reward));
LINKS(static_cast<Pointer<void(const Reward &, const Task &, const Tokenizer &, std::span<Outcome>)>>(&rhea::add_reward_scores));
LINKS(static_cast<Pointer<void(const Reward &, const Task &, const Tokenizer &, std::span<Outcome>, bool)>>(&rhea::add_reward_scores));
LINKS(static_cast<Pointer<std::vector<Outcome>(const Reward &, const Task &, const Tokenizer &, Model &, const RunTaskOptions &)>>(&rhea::play_run_episodes));
}
#endif

// rhea/finetune/plan/finetune_plan.h: as in 3d9d9048

// rhea/finetune/prepare_model.h: as in ead3562

// rhea/finetune/results.h: as in 3d9d9048

// rhea/finetune/score_models.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 63)
#include <rhea/finetune/selection/held_out_evaluator.h>
namespace rhea {
static_assert(sizeof(rhea::EvaluatorSetup) > 0);
SAME(decltype(rhea::EvaluatorSetup::config), EvaluatorConfig);
SAME(decltype(rhea::EvaluatorSetup::task), std::optional<Task>);
SAME(decltype(rhea::EvaluatorSetup::metric), RecipeMetric);
SAME(decltype(rhea::EvaluatorSetup::load_base), std::function<std::unique_ptr<Model> ()>);
SAME(decltype(rhea::EvaluatorSetup::validation_task), std::function<Task ()>);
VALID(rhea::EvaluatorSetup{.config = value<EvaluatorConfig>(), .task = value<std::optional<Task>>(), .metric = value<RecipeMetric>(), .load_base = value<std::function<std::unique_ptr<Model> ()>>(), .validation_task = value<std::function<Task ()>>()});
LINKS(static_cast<Pointer<EvaluatorSetup(const FinetuneConfig &, const Pretrained &, const FinetuneParts &, RecipeMetric)>>(&rhea::evaluator_setup));
static_assert(sizeof(rhea::HeldOutEvaluator) > 0);
LINKS(&construct<rhea::HeldOutEvaluator, const TrainConfig &, EvaluatorSetup, const FinetuneParts &>);
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::resume));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::evaluate_if_due));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, bool() const>>(&rhea::HeldOutEvaluator::is_out_of_patience));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::evaluate_last_step));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::restore_best));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::select_model));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, const ShippedAnswers &(const Pretrained &)>>(&rhea::HeldOutEvaluator::measure_answers));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::validate_if_due));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::validate_last_step));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void(Model &)>>(&rhea::HeldOutEvaluator::score_base));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::string()>>(&rhea::HeldOutEvaluator::compare_with_base));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::string(const GeneralAnswers &)>>(&rhea::HeldOutEvaluator::compare_with_base));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, const FinetuneParts &() const>>(&rhea::HeldOutEvaluator::parts));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, const std::optional<Task> &() const>>(&rhea::HeldOutEvaluator::task));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, bool() const>>(&rhea::HeldOutEvaluator::was_interrupted));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::int64_t() const>>(&rhea::HeldOutEvaluator::restored_step));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::span<const Outcome>() const>>(&rhea::HeldOutEvaluator::outcomes));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::span<const Outcome>() const>>(&rhea::HeldOutEvaluator::base_outcomes));
LINKS(static_cast<Pointer<HeldOutEvaluator(const FinetuneConfig &, const Pretrained &, const FinetuneParts &, RecipeMetric)>>(&rhea::build_held_out_evaluator));
VALID(rhea::build_held_out_evaluator(value<const FinetuneConfig &>(), value<const Pretrained &>(), value<const FinetuneParts &>()));
}
#endif

// rhea/finetune/selection/recipe_metric.h: as in ead3562

// rhea/finetune/tuned_defaults.h: as in 3d9d9048
