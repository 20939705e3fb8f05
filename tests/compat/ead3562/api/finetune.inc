#if (!defined(SECTION) || SECTION == 44)
#include <rhea/finetune/base_model.h>
namespace rhea {
LINKS(static_cast<Pointer<Pretrained(const FinetuneConfig &, const RunFolder &)>>(&rhea::open_base_model));
LINKS(static_cast<Pointer<Provenance(const FinetuneConfig &, const RunFolder &, Pretrained &, const Dataset &, const Tokenizer &)>>(&rhea::plan_finetune));
}
#endif

#if (!defined(SECTION) || SECTION == 45)
#include <rhea/finetune/distill/teacher.h>
namespace rhea {
LINKS(static_cast<Pointer<Pretrained(const DistillConfig &, const Tokenizer &)>>(&rhea::open_teacher));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const DistillConfig &, const Pretrained &, at::Device)>>(&rhea::load_teacher));
LINKS(static_cast<Pointer<void(const Pretrained &, const RunFolder &, Checkpointer &)>>(&rhea::pin_teacher));
LINKS(static_cast<Pointer<std::int64_t(const Model &)>>(&rhea::teacher_bytes));
LINKS(static_cast<Pointer<Objective(const DistillationConfig &, Model &)>>(&rhea::distillation_objective));
LINKS(static_cast<Pointer<RecipeMetric(Model &)>>(&rhea::teacher_kl_metric));
}
#endif

#if (!defined(SECTION) || SECTION == 46)
#include <rhea/finetune/dpo/preference_objective.h>
namespace rhea {
LINKS(static_cast<Pointer<Objective(const PreferenceLossConfig &, const LogprobTable &, std::span<const Microbatch>, ProcessGroup &)>>(&rhea::preference_objective));
LINKS(static_cast<Pointer<Objective(const PreferenceLossConfig &, const LogprobTable &, DataLoader *, ProcessGroup &)>>(&rhea::preference_objective));
LINKS(static_cast<Pointer<RecipeMetric()>>(&rhea::reward_accuracy_metric));
SAME(rhea::LogprobTable, std::unordered_map<std::uint64_t, double>);
}
#endif

#if (!defined(SECTION) || SECTION == 47)
#include <rhea/finetune/dpo/reference.h>
namespace rhea {
LINKS(static_cast<Pointer<LogprobTable(const DpoConfig &, const Pretrained &, const Provenance &, RunContext &)>>(&rhea::compute_reference_logprobs));
}
#endif

#if (!defined(SECTION) || SECTION == 48)
#include <rhea/finetune/finetuned_model.h>
namespace rhea {
LINKS(static_cast<Pointer<void(Model &, const LoraConfig &, std::uint64_t)>>(&rhea::make_trainable));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const Pretrained &, std::int64_t)>>(&rhea::save_finetuned));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const Pretrained &, ResultRecord)>>(&rhea::save_results));
}
#endif

#if (!defined(SECTION) || SECTION == 49)
#include <rhea/finetune/frozen_model.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, const Model &, std::span<const std::int32_t>)>>(&rhea::load_frozen_model));
VALID(rhea::load_frozen_model(value<const Pretrained &>(), value<const Model &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 50)
#include <rhea/finetune/grpo/policy_gradients.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const GrpoSection &, const Pretrained &, const Provenance &, const Model &)>>(&rhea::load_reference_model));
LINKS(static_cast<Pointer<StepLosses(Model &, Model *, std::span<const Rollout>, const GrpoConfig &, const Layout &, MixedPrecision &)>>(&rhea::compute_policy_gradients));
}
#endif

#if (!defined(SECTION) || SECTION == 51)
#include <rhea/finetune/grpo/reward_metric.h>
namespace rhea {
LINKS(static_cast<Pointer<RecipeMetric(const EvaluatorConfig &, const Reward &, bool, RunContext &)>>(&rhea::reward_metric));
LINKS(static_cast<Pointer<Rollout(const Task &, std::int64_t, const Outcome &, const Tokenizer &, std::int64_t)>>(&rhea::rollout_of));
LINKS(static_cast<Pointer<void(Outcome &, double, bool)>>(&rhea::set_reward));
}
#endif

#if (!defined(SECTION) || SECTION == 52)
#include <rhea/finetune/grpo/rewards.h>
namespace rhea {
static_assert(sizeof(rhea::Reward) > 0);
SAME(decltype(rhea::Reward::score), std::function<std::vector<double> (std::span<const Rollout>)>);
SAME(decltype(rhea::Reward::check_reference), std::function<std::string (const std::string &)>);
SAME(decltype(rhea::Reward::check_dataset), std::function<std::optional<ReferenceProblem> (std::span<const std::string>)>);
VALID(rhea::Reward{.score = value<std::function<std::vector<double> (std::span<const Rollout>)>>(), .check_reference = value<std::function<std::string (const std::string &)>>(), .check_dataset = value<std::function<std::optional<ReferenceProblem> (std::span<const std::string>)>>()});
LINKS(static_cast<Pointer<Reward(std::function<double (const Rollout &)>)>>(&rhea::reward_from));
LINKS(static_cast<Pointer<Reward(const GrpoSection &)>>(&rhea::build_reward));
LINKS(static_cast<Pointer<void(std::span<Rollout>, bool)>>(&rhea::compute_advantages));
static_assert(sizeof(rhea::ReferenceProblem) > 0);
SAME(decltype(rhea::ReferenceProblem::index), std::size_t);
SAME(decltype(rhea::ReferenceProblem::text), std::string);
SAME(decltype(rhea::ReferenceProblem::is_error), bool);
VALID(rhea::ReferenceProblem{.index = value<std::size_t>(), .text = value<std::string>(), .is_error = value<bool>()});
}
#endif

#if (!defined(SECTION) || SECTION == 53)
#include <rhea/finetune/grpo/rollout_steps.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const DataLoader &, const Reward &, const Tokenizer &, const Pretrained &)>>(&rhea::check_references));
LINKS(static_cast<Pointer<bool(const Task &, const Reward &, bool)>>(&rhea::check_references));
LINKS(static_cast<Pointer<RolloutOptions(const GrpoSection &, const Pretrained &, const RunContext &)>>(&rhea::rollout_options));
LINKS(static_cast<Pointer<std::vector<Rollout>(RunContext &, std::span<const Batch>, const RolloutOptions &)>>(&rhea::sample_rollouts));
LINKS(static_cast<Pointer<void(RunContext &, std::span<Rollout>, const Reward &, const DataPosition &)>>(&rhea::score_rollouts));
static_assert(sizeof(rhea::RolloutLog) > 0);
LINKS(&construct<rhea::RolloutLog, const GrpoSection &, RunContext &>);
LINKS(static_cast<Member<rhea::RolloutLog, void(std::span<const Rollout>, StepTotals &)>>(&rhea::RolloutLog::add));
}
#endif

#if (!defined(SECTION) || SECTION == 54)
#include <rhea/finetune/grpo/rollouts.h>
namespace rhea {
static_assert(sizeof(rhea::Rollout) > 0);
SAME(decltype(rhea::Rollout::group), std::int64_t);
SAME(decltype(rhea::Rollout::prompt_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Rollout::prompt), std::string);
SAME(decltype(rhea::Rollout::reference), std::string);
SAME(decltype(rhea::Rollout::tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Rollout::completion), std::string);
SAME(decltype(rhea::Rollout::response), std::string);
SAME(decltype(rhea::Rollout::is_truncated), bool);
SAME(decltype(rhea::Rollout::reward), double);
SAME(decltype(rhea::Rollout::advantage), double);
SAME(decltype(rhea::Rollout::record), ExampleRecord);
VALID(rhea::Rollout{.group = value<std::int64_t>(), .prompt_tokens = value<std::vector<std::int32_t>>(), .prompt = value<std::string>(), .reference = value<std::string>(), .tokens = value<std::vector<std::int32_t>>(), .completion = value<std::string>(), .response = value<std::string>(), .is_truncated = value<bool>(), .reward = value<double>(), .advantage = value<double>(), .record = value<ExampleRecord>()});
static_assert(sizeof(rhea::RolloutOptions) > 0);
SAME(decltype(rhea::RolloutOptions::group_size), std::int64_t);
SAME(decltype(rhea::RolloutOptions::max_new_tokens), std::int64_t);
SAME(decltype(rhea::RolloutOptions::temperature), double);
SAME(decltype(rhea::RolloutOptions::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::RolloutOptions::engine), EngineOptions);
VALID(rhea::RolloutOptions{.group_size = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .end_tokens = value<std::vector<std::int32_t>>(), .engine = value<EngineOptions>()});
LINKS(static_cast<Pointer<void(Rollout &, const Tokenizer &, std::span<const std::int32_t>)>>(&rhea::decode_completion));
LINKS(static_cast<Pointer<std::vector<Rollout>(const Microbatch &, std::int64_t, const Tokenizer &, std::span<const std::int32_t>)>>(&rhea::read_prompts));
LINKS(static_cast<Pointer<std::vector<Rollout>(Model &, const Tokenizer &, std::span<const Rollout>, const RolloutOptions &, std::uint64_t)>>(&rhea::complete_prompts));
namespace by_name { using rhea::groups_of; }
}
#endif

#if (!defined(SECTION) || SECTION == 55)
#include <rhea/finetune/grpo/run_reward.h>
namespace rhea {
LINKS(static_cast<Pointer<std::optional<Reward>(const EvalConfig &, const Task &)>>(&rhea::build_run_reward));
LINKS(static_cast<Pointer<void(const Reward &, const Task &, const Tokenizer &, std::span<Outcome>)>>(&rhea::add_reward_scores));
}
#endif

#if (!defined(SECTION) || SECTION == 56)
#include <rhea/finetune/prepare_model.h>
namespace rhea {
LINKS(static_cast<Pointer<void(const Model &, const FinetuneConfig &)>>(&rhea::check_adapter_layout));
LINKS(static_cast<Pointer<PreparedModel(Model &, const FinetuneConfig &, const World &, const Mesh &, const Pretrained &, const Provenance &)>>(&rhea::prepare_model));
}
#endif

#if (!defined(SECTION) || SECTION == 57)
#include <rhea/finetune/results.h>
namespace rhea {
LINKS(static_cast<Pointer<void(const FinetuneConfig &, const Pretrained &, const FinetuneParts &, HeldOutEvaluator &)>>(&rhea::write_results));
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

#if (!defined(SECTION) || SECTION == 58)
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
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::validate_if_due));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void()>>(&rhea::HeldOutEvaluator::validate_last_step));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, void(Model &)>>(&rhea::HeldOutEvaluator::score_base));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::string()>>(&rhea::HeldOutEvaluator::compare_with_base));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, const std::optional<Task> &() const>>(&rhea::HeldOutEvaluator::task));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, bool() const>>(&rhea::HeldOutEvaluator::was_interrupted));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::int64_t() const>>(&rhea::HeldOutEvaluator::restored_step));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::span<const Outcome>() const>>(&rhea::HeldOutEvaluator::outcomes));
LINKS(static_cast<Member<rhea::HeldOutEvaluator, std::span<const Outcome>() const>>(&rhea::HeldOutEvaluator::base_outcomes));
LINKS(static_cast<Pointer<HeldOutEvaluator(const FinetuneConfig &, const Pretrained &, const FinetuneParts &, RecipeMetric)>>(&rhea::build_held_out_evaluator));
VALID(rhea::build_held_out_evaluator(value<const FinetuneConfig &>(), value<const Pretrained &>(), value<const FinetuneParts &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 59)
#include <rhea/finetune/selection/recipe_metric.h>
namespace rhea {
static_assert(sizeof(rhea::Scoring) > 0);
SAME(decltype(rhea::Scoring::tokenizer), const Tokenizer &);
SAME(decltype(rhea::Scoring::task), const Task &);
SAME(decltype(rhea::Scoring::ranks), ProcessGroup &);
SAME(decltype(rhea::Scoring::options), RunTaskOptions);
LINKS(static_cast<Member<rhea::Scoring, std::optional<std::vector<Outcome>>(Model &) const>>(&rhea::Scoring::run));
VALID(rhea::Scoring{.tokenizer = value<const Tokenizer &>(), .task = value<const Task &>(), .ranks = value<ProcessGroup &>(), .options = value<RunTaskOptions>()});
static_assert(sizeof(rhea::RecipeMetric) > 0);
SAME(decltype(rhea::RecipeMetric::name), std::string);
SAME(decltype(rhea::RecipeMetric::higher_is_better), bool);
SAME(decltype(rhea::RecipeMetric::tie_break), std::string);
SAME(decltype(rhea::RecipeMetric::keys), std::vector<std::string>);
SAME(decltype(rhea::RecipeMetric::is_fixed_by_keys), bool);
SAME(decltype(rhea::RecipeMetric::keeps_prompts), bool);
SAME(decltype(rhea::RecipeMetric::score), std::function<std::optional<std::vector<Outcome>> (Model &, Scoring)>);
SAME(decltype(rhea::RecipeMetric::compare), std::function<void (std::span<Outcome>, std::span<const Outcome>)>);
VALID(rhea::RecipeMetric{.name = value<std::string>(), .higher_is_better = value<bool>(), .tie_break = value<std::string>(), .keys = value<std::vector<std::string>>(), .is_fixed_by_keys = value<bool>(), .keeps_prompts = value<bool>(), .score = value<std::function<std::optional<std::vector<Outcome>> (Model &, Scoring)>>(), .compare = value<std::function<void (std::span<Outcome>, std::span<const Outcome>)>>()});
LINKS(static_cast<Pointer<RecipeMetric(const std::string &, bool, const std::function<double (const Outcome &)> &)>>(&rhea::example_metric));
}
#endif

#if (!defined(SECTION) || SECTION == 60)
#include <rhea/finetune/tuned_defaults.h>
namespace rhea {
LINKS(static_cast<Pointer<void(FinetuneConfig &, KeyTable &)>>(&rhea::resolve_model_defaults));
LINKS(static_cast<Pointer<void(FinetuneConfig &, KeyTable &)>>(&rhea::apply_tuned_defaults));
LINKS(static_cast<Pointer<bool(FinetuneConfig &, const Program &, int, char **)>>(&rhea::parse_finetune_config));
}
#endif
