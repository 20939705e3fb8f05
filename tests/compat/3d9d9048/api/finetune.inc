#if (!defined(SECTION) || SECTION == 45)
#include <rhea/finetune/base_model.h>
namespace rhea {
LINKS(static_cast<Pointer<Pretrained(const std::string &, bool)>>(&rhea::open_model_header));
LINKS(static_cast<Pointer<Pretrained(const FinetuneConfig &, const RunFolder &)>>(&rhea::open_base_model));
LINKS(static_cast<Pointer<Provenance(const FinetuneConfig &, const RunFolder &, Pretrained &, const Dataset &, const Tokenizer &)>>(&rhea::plan_finetune));
LINKS(static_cast<Pointer<Provenance(const FinetuneConfig &, const RunFolder &, Pretrained &, const Dataset &, const Tokenizer &, const std::string &)>>(&rhea::plan_finetune));
}
#endif

#if (!defined(SECTION) || SECTION == 46)
#include <rhea/finetune/distill/teacher.h>
namespace rhea {
SAME(decltype(rhea::kTeacherFingerprintName), const char *const);
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const FinetunePlan &, DistillConfig &)>>(&rhea::build_teacher));
LINKS(static_cast<Pointer<Pretrained(const FinetuneConfig &, const Tokenizer &, bool)>>(&rhea::open_teacher));
LINKS(static_cast<Pointer<Pretrained(const DistillConfig &, const Tokenizer &)>>(&rhea::open_teacher));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const DistillConfig &, const Pretrained &, at::Device)>>(&rhea::load_teacher));
LINKS(static_cast<Pointer<std::string(const Pretrained &, const RunFolder &, std::string)>>(&rhea::checked_fingerprint));
LINKS(static_cast<Pointer<void(const Pretrained &, const RunFolder &, Checkpointer &)>>(&rhea::pin_teacher));
LINKS(static_cast<Pointer<std::int64_t(const Model &)>>(&rhea::teacher_bytes));
LINKS(static_cast<Pointer<Objective(const DistillationConfig &, Model &)>>(&rhea::distillation_objective));
LINKS(static_cast<Pointer<RecipeMetric(Model &)>>(&rhea::teacher_kl_metric));
}
#endif

// rhea/finetune/dpo/preference_objective.h: as in ead3562

// rhea/finetune/dpo/reference.h: as in ead3562

// rhea/finetune/finetuned_model.h: as in ead3562

// rhea/finetune/frozen_model.h: as in ead3562

// rhea/finetune/grpo/policy_gradients.h: as in ead3562

#if (!defined(SECTION) || SECTION == 52)
#include <rhea/finetune/grpo/reward_metric.h>
namespace rhea {
LINKS(static_cast<Pointer<RecipeMetric(const EvaluatorConfig &, const Reward &, bool, RunContext &)>>(&rhea::reward_metric));
LINKS(static_cast<Pointer<void(const EvaluatorConfig &, bool)>>(&rhea::check_reward_evaluation));
LINKS(static_cast<Pointer<Rollout(const Task &, std::int64_t, const Outcome &, const Tokenizer &, std::int64_t)>>(&rhea::rollout_of));
LINKS(static_cast<Pointer<void(Outcome &, double, bool)>>(&rhea::set_reward));
}
#endif

// rhea/finetune/grpo/rewards.h: as in ead3562

#if (!defined(SECTION) || SECTION == 54)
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
}
#endif

// rhea/finetune/grpo/rollouts.h: as in ead3562

// rhea/finetune/grpo/run_reward.h: as in ead3562

#if (!defined(SECTION) || SECTION == 57)
#include <rhea/finetune/plan/finetune_plan.h>
namespace rhea {
static_assert(sizeof(rhea::FinetunePlan) > 0);
static_assert(std::is_convertible_v<rhea::FinetunePlan*, TrainingPlan*>);
LINKS(&construct<rhea::FinetunePlan, const FinetuneConfig &, const World &, const DryRun *>);
VALID(new rhea::FinetunePlan(value<const FinetuneConfig &>(), value<const World &>()));
LINKS(static_cast<Member<rhea::FinetunePlan, const FinetuneConfig &() const>>(&rhea::FinetunePlan::config));
LINKS(static_cast<Member<rhea::FinetunePlan, const Pretrained &() const>>(&rhea::FinetunePlan::base));
LINKS(static_cast<Member<rhea::FinetunePlan, const Provenance &() const>>(&rhea::FinetunePlan::provenance));
LINKS(static_cast<Member<rhea::FinetunePlan, const Pretrained &() const>>(&rhea::FinetunePlan::teacher));
LINKS(static_cast<Pointer<TrainableModel(const FinetunePlan &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<FinetuneParts(RunContext &)>>(&rhea::finetune_parts));
LINKS(static_cast<Pointer<HeldOutEvaluator(const FinetunePlan &, TrainingRun &, RecipeMetric)>>(&rhea::build_evaluator));
VALID(rhea::build_evaluator(value<const FinetunePlan &>(), value<TrainingRun &>()));
LINKS(static_cast<Pointer<void(TrainingRun &, HeldOutEvaluator &)>>(&rhea::evaluate_if_due));
LINKS(static_cast<Pointer<void(const FinetunePlan &, HeldOutEvaluator &)>>(&rhea::write_results));
static_assert(sizeof(rhea::FinetuneParts) > 0);
SAME(decltype(rhea::FinetuneParts::world), const World &);
SAME(decltype(rhea::FinetuneParts::layout), const Layout &);
SAME(decltype(rhea::FinetuneParts::tokenizer), const Tokenizer &);
SAME(decltype(rhea::FinetuneParts::state), const TrainingState &);
SAME(decltype(rhea::FinetuneParts::validation), DataLoader *);
SAME(decltype(rhea::FinetuneParts::checkpointer), Checkpointer &);
SAME(decltype(rhea::FinetuneParts::log), RunLog &);
VALID(rhea::FinetuneParts{.world = value<const World &>(), .layout = value<const Layout &>(), .tokenizer = value<const Tokenizer &>(), .state = value<const TrainingState &>(), .validation = value<DataLoader *>(), .checkpointer = value<Checkpointer &>(), .log = value<RunLog &>()});
}
#endif

// rhea/finetune/prepare_model.h: as in ead3562

#if (!defined(SECTION) || SECTION == 59)
#include <rhea/finetune/results.h>
namespace rhea {
LINKS(static_cast<Pointer<void(const FinetuneConfig &, const Pretrained &, const FinetuneParts &, HeldOutEvaluator &)>>(&rhea::write_results));
}
#endif

#if (!defined(SECTION) || SECTION == 60)
#include <rhea/finetune/score_models.h>
namespace rhea {
LINKS(static_cast<Pointer<Results(const EvalConfig &, std::span<const Candidate>, const World &)>>(&rhea::score_models));
LINKS(static_cast<Pointer<void(const EvalConfig &, std::span<const Candidate>, Results &)>>(&rhea::add_details_of_data));
}
#endif

#if (!defined(SECTION) || SECTION == 61)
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

#if (!defined(SECTION) || SECTION == 63)
#include <rhea/finetune/tuned_defaults.h>
namespace rhea {
LINKS(static_cast<Pointer<void(FinetuneConfig &, KeyTable &)>>(&rhea::resolve_model_defaults));
LINKS(static_cast<Pointer<void(FinetuneConfig &, KeyTable &)>>(&rhea::apply_tuned_defaults));
LINKS(static_cast<Pointer<bool(FinetuneConfig &, const Program &, int, char **)>>(&rhea::parse_finetune_config));
LINKS(static_cast<Pointer<bool(FinetuneConfig &, const Program &, int, char **)>>(&rhea::parse_config_for_data));
}
#endif
