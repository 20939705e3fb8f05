// rhea/train/budget.h: as in ead3562

// rhea/train/build.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 126)
#include <rhea/train/checkpointer.h>
namespace rhea {
static_assert(sizeof(rhea::Checkpointer) > 0);
LINKS(&construct<rhea::Checkpointer, const TrainConfig &, const World &, const Layout &, RunFolder &, const Tokenizer &>);
LINKS(static_cast<Member<rhea::Checkpointer, std::optional<std::int64_t>(const TrainingState &)>>(&rhea::Checkpointer::load));
LINKS(static_cast<Member<rhea::Checkpointer, const StartingPoint &() const>>(&rhea::Checkpointer::start));
LINKS(static_cast<Member<rhea::Checkpointer, const RunIdentity &() const>>(&rhea::Checkpointer::identity));
LINKS(static_cast<Member<rhea::Checkpointer, const RunSpec &() const>>(&rhea::Checkpointer::spec));
LINKS(static_cast<Member<rhea::Checkpointer, std::int64_t() const>>(&rhea::Checkpointer::saved_weights));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &)>>(&rhea::Checkpointer::save_if_due));
LINKS(static_cast<Member<rhea::Checkpointer, std::string(const TrainingState &, bool)>>(&rhea::Checkpointer::finish));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &, const std::filesystem::path &, std::map<std::string, std::string>)>>(&rhea::Checkpointer::save_weights));
LINKS(static_cast<Member<rhea::Checkpointer, void(const std::string &, std::string)>>(&rhea::Checkpointer::add_file));
LINKS(static_cast<Member<rhea::Checkpointer, void(std::chrono::milliseconds)>>(&rhea::Checkpointer::set_retry_pause));
LINKS(&construct<rhea::Checkpointer, const PretrainConfig &, const World &>);
}
#endif

// rhea/train/evaluation/build_evaluator.h: as in ead3562

#if (!defined(SECTION) || SECTION == 128)
#include <rhea/train/gradients.h>
namespace rhea {
static_assert(sizeof(rhea::StepLosses) > 0);
SAME(decltype(rhea::StepLosses::loss_sum), at::Tensor);
SAME(decltype(rhea::StepLosses::valid_labels), std::int64_t);
SAME(decltype(rhea::StepLosses::global_valid_labels), std::int64_t);
SAME(decltype(rhea::StepLosses::tokens), std::int64_t);
SAME(decltype(rhea::StepLosses::computed_tokens), std::int64_t);
SAME(decltype(rhea::StepLosses::activation_bytes), std::int64_t);
SAME(decltype(rhea::StepLosses::flops), double);
SAME(decltype(rhea::StepLosses::metrics), NamedMetrics);
SAME(decltype(rhea::StepLosses::weighted_labels), double);
VALID(rhea::StepLosses{.loss_sum = value<at::Tensor>(), .valid_labels = value<std::int64_t>(), .global_valid_labels = value<std::int64_t>(), .tokens = value<std::int64_t>(), .computed_tokens = value<std::int64_t>(), .activation_bytes = value<std::int64_t>(), .flops = value<double>(), .metrics = value<NamedMetrics>(), .weighted_labels = value<double>()});
LINKS(static_cast<Pointer<StepLosses(std::span<const StepLosses>)>>(&rhea::sum_of));
SAME(rhea::LossFunction, std::function<at::Tensor (Model &, const Microbatch &)>);
LINKS(static_cast<Pointer<at::Tensor(Model &, const Microbatch &)>>(&rhea::cross_entropy));
LINKS(static_cast<Pointer<StepLosses(Model &, std::span<const Microbatch>, const Layout &, MixedPrecision &, const LossFunction &)>>(&rhea::compute_gradients));
VALID(rhea::compute_gradients(value<Model &>(), value<std::span<const Microbatch>>(), value<const Layout &>(), value<MixedPrecision &>()));
LINKS(static_cast<Pointer<StepLosses(Model &, std::span<const Microbatch>, const Layout &, MixedPrecision &, const Objective &)>>(&rhea::compute_gradients));
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::named_parameters));
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::trained_parameters));
LINKS(static_cast<Pointer<at::Tensor(const Model &, const Layout &, double)>>(&rhea::gradient_norm));
VALID(rhea::gradient_norm(value<const Model &>(), value<const Layout &>()));
LINKS(static_cast<Pointer<double(const Model &, const Layout &, const std::string &, const at::Tensor &)>>(&rhea::full_norm));
LINKS(static_cast<Pointer<at::Tensor(const Model &, const std::string &)>>(&rhea::sharded_randn));
LINKS(static_cast<Pointer<void(Model &, double, double)>>(&rhea::clip_gradients));
LINKS(static_cast<Pointer<Microbatch(const Batch &, at::Device, bool)>>(&rhea::to_microbatch));
LINKS(static_cast<Pointer<std::vector<Microbatch>(std::span<const Batch>, at::Device, bool)>>(&rhea::to_microbatches));
LINKS(static_cast<Pointer<at::Tensor(Model &, double)>>(&rhea::clip_gradients));
LINKS(static_cast<Pointer<Update(Optimizer &, double, MixedPrecision &, OutlierGuard *, const StepLosses &, const at::Tensor &, ProcessGroup &, const Progress &)>>(&rhea::run_optimizer_step));
LINKS(static_cast<Pointer<void(Progress &, const StepLosses &, Update, const Model &, std::int64_t, const TrainingClock &, ProcessGroup &)>>(&rhea::advance));
LINKS(static_cast<Pointer<ValidationResult(Model &, DataLoader &, std::int64_t, ProcessGroup &, at::Device, bool)>>(&rhea::validate));
LINKS(static_cast<Pointer<void(Model &, const Tokenizer &, std::int64_t, std::uint64_t)>>(&rhea::print_sample));
LINKS(static_cast<Pointer<void(Model &, const TensorMap &, const std::string &)>>(&rhea::restore_model));
}
#endif

// rhea/train/losses.h: as in ead3562

#if (!defined(SECTION) || SECTION == 130)
#include <rhea/train/memory/memory_check.h>
namespace rhea {
static_assert(sizeof(rhea::RunPlace) > 0);
SAME(decltype(rhea::RunPlace::ranks), int);
SAME(decltype(rhea::RunPlace::device), at::Device);
SAME(decltype(rhea::RunPlace::free), FreeMemory);
VALID(rhea::RunPlace{.ranks = value<int>(), .device = value<at::Device>(), .free = value<FreeMemory>()});
LINKS(static_cast<Pointer<RunPlace(int, int, at::Device)>>(&rhea::run_place_here));
LINKS(static_cast<Pointer<double(const World &)>>(&rhea::free_bytes_per_rank));
LINKS(static_cast<Pointer<std::string(const PretrainConfig &, const RunPlace &)>>(&rhea::overrides_that_fit));
LINKS(static_cast<Pointer<void(const PretrainConfig &, const RunPlace &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<void(const PretrainConfig &, const World &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<MemoryPlan(const FinetuneConfig &, Model &, int, at::Device)>>(&rhea::plan_finetuning));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const RunPlace &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const World &)>>(&rhea::check_memory));
static_assert(sizeof(rhea::FreeMemory) > 0);
SAME(decltype(rhea::FreeMemory::bytes), double);
SAME(decltype(rhea::FreeMemory::limit), std::string);
VALID(rhea::FreeMemory{.bytes = value<double>(), .limit = value<std::string>()});
}
#endif

// rhea/train/microbatch.h: as in ead3562

#if (!defined(SECTION) || SECTION == 132)
#include <rhea/train/mixed_precision.h>
namespace rhea {
static_assert(sizeof(rhea::MixedPrecision) > 0);
LINKS(&construct<rhea::MixedPrecision, std::string_view, Model &, at::Device>);
LINKS(static_cast<Member<rhea::MixedPrecision, at::Tensor(const at::Tensor &) const>>(&rhea::MixedPrecision::scale));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const std::vector<at::Tensor> &, ProcessGroup &)>>(&rhea::MixedPrecision::unscale));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const std::vector<at::Tensor> &)>>(&rhea::MixedPrecision::unscale));
LINKS(static_cast<Member<rhea::MixedPrecision, bool() const>>(&rhea::MixedPrecision::found_overflow));
LINKS(static_cast<Member<rhea::MixedPrecision, void()>>(&rhea::MixedPrecision::update));
LINKS(static_cast<Member<rhea::MixedPrecision, std::optional<LossScaleState>() const>>(&rhea::MixedPrecision::state));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const LossScaleState &)>>(&rhea::MixedPrecision::load_state));
LINKS(static_cast<Pointer<std::string_view(std::string_view, at::Device)>>(&rhea::resolve_precision));
LINKS(static_cast<Pointer<void(std::string_view, Model &, at::Device)>>(&rhea::plan_precision));
LINKS(static_cast<Pointer<bool(const Model &)>>(&rhea::uses_int16_matmuls));
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::precision_name));
LINKS(static_cast<Pointer<void(Model &, const Model &)>>(&rhea::match_int16_matmuls));
static_assert(sizeof(rhea::LossScaleState) > 0);
SAME(decltype(rhea::LossScaleState::scale), double);
SAME(decltype(rhea::LossScaleState::steps_since_change), std::int64_t);
VALID(rhea::LossScaleState{.scale = value<double>(), .steps_since_change = value<std::int64_t>()});
}
#endif

// rhea/train/objectives/objective.h: as in ead3562

// rhea/train/plan/plan.h: as in 3d9d9048

// rhea/train/plan/training_run.h: as in 3d9d9048

// rhea/train/profiler.h: as in ead3562

// rhea/train/program.h: as in 35987b3

// rhea/train/progress.h: as in ead3562

// rhea/train/run/bookkeeping.h: as in ead3562

// rhea/train/run/finetune_results.h: as in ead3562

// rhea/train/run/prepare_model.h: as in ead3562

#if (!defined(SECTION) || SECTION == 142)
#include <rhea/train/run_folder.h>
namespace rhea {
static_assert(sizeof(rhea::StartingPoint) > 0);
SAME(decltype(rhea::StartingPoint::checkpoints), std::vector<std::filesystem::path>);
SAME(decltype(rhea::StartingPoint::resumes), bool);
SAME(decltype(rhea::StartingPoint::model_only), bool);
SAME(decltype(rhea::StartingPoint::exclude), std::vector<std::string>);
SAME(decltype(rhea::StartingPoint::tokenizer), std::filesystem::path);
SAME(decltype(rhea::StartingPoint::changes), ChangedSettings);
VALID(rhea::StartingPoint{.checkpoints = value<std::vector<std::filesystem::path>>(), .resumes = value<bool>(), .model_only = value<bool>(), .exclude = value<std::vector<std::string>>(), .tokenizer = value<std::filesystem::path>(), .changes = value<ChangedSettings>()});
static_assert(sizeof(rhea::ResultRules) > 0);
SAME(rhea::ResultRules::Rule, std::function<bool (const std::filesystem::path &, std::int64_t)>);
SAME(decltype(rhea::ResultRules::are_complete), rhea::ResultRules::Rule);
SAME(decltype(rhea::ResultRules::has_stopped_early), rhea::ResultRules::Rule);
VALID(rhea::ResultRules{.are_complete = value<rhea::ResultRules::Rule>(), .has_stopped_early = value<rhea::ResultRules::Rule>()});
static_assert(sizeof(rhea::RunFolder) > 0);
VALID(rhea::RunFolder::Access::kWrite);
VALID(rhea::RunFolder::Access::kRead);
VALID(rhea::RunFolder::Access::kIgnore);
LINKS(&construct<rhea::RunFolder, const PretrainConfig &, const World &>);
LINKS(&construct<rhea::RunFolder, const PretrainConfig &, const World &, rhea::RunFolder::Access>);
LINKS(&construct<rhea::RunFolder, const FinetuneConfig &, const World &>);
SAME(rhea::RunFolder::RequireSameModel, std::function<void (const TrainConfig &, const std::string &, std::string_view)>);
LINKS(&construct<rhea::RunFolder, const TrainConfig &, const World &, rhea::RunFolder::RequireSameModel>);
LINKS(&construct<rhea::RunFolder, const TrainConfig &, const World &, rhea::RunFolder::RequireSameModel, ResultRules, rhea::RunFolder::Access>);
VALID(new rhea::RunFolder(value<const TrainConfig &>(), value<const World &>(), value<rhea::RunFolder::RequireSameModel>(), value<ResultRules>()));
LINKS(static_cast<Member<rhea::RunFolder, const StartingPoint &() const>>(&rhea::RunFolder::start));
LINKS(static_cast<Member<rhea::RunFolder, bool() const>>(&rhea::RunFolder::is_writer));
LINKS(static_cast<Member<rhea::RunFolder, rhea::RunFolder::Access() const>>(&rhea::RunFolder::access));
LINKS(static_cast<Member<rhea::RunFolder, const World &() const>>(&rhea::RunFolder::world));
LINKS(static_cast<Member<rhea::RunFolder, std::shared_ptr<const CompactIndex>(const std::filesystem::path &) const>>(&rhea::RunFolder::index_of));
LINKS(static_cast<Member<rhea::RunFolder, RunIdentity &()>>(&rhea::RunFolder::identity));
LINKS(static_cast<Member<rhea::RunFolder, RunSpec &() const>>(&rhea::RunFolder::spec));
LINKS(static_cast<Member<rhea::RunFolder, void()>>(&rhea::RunFolder::look_again));
LINKS(static_cast<Member<rhea::RunFolder, void(const std::filesystem::path &, bool) const>>(&rhea::RunFolder::stop_if_complete));
VALID(value<rhea::RunFolder&>().rhea::RunFolder::stop_if_complete(value<const std::filesystem::path &>()));
LINKS(static_cast<Member<rhea::RunFolder, std::vector<std::string>(DataLoader &) const>>(&rhea::RunFolder::seek));
LINKS(static_cast<Member<rhea::RunFolder, void(const Progress &, const DataLoader &) const>>(&rhea::RunFolder::require_work));
LINKS(static_cast<Member<rhea::RunFolder, void(std::int64_t)>>(&rhea::RunFolder::begin));
LINKS(static_cast<Member<rhea::RunFolder, const std::string &() const>>(&rhea::RunFolder::request));
SAME(rhea::ChangedSettings, std::vector<ChangedSetting>);
static_assert(sizeof(rhea::RunIdentity) > 0);
VALID(rhea::RunIdentity::Part::kData);
VALID(rhea::RunIdentity::Part::kTargets);
VALID(rhea::RunIdentity::Part::kHeldOut);
VALID(rhea::RunIdentity::Part::kReward);
VALID(rhea::RunIdentity::Check::kPassed);
VALID(rhea::RunIdentity::Check::kFailed);
VALID(rhea::RunIdentity::Check::kNotChecked);
SAME(decltype(rhea::RunIdentity::kFileName), const char *const);
LINKS(static_cast<Pointer<RunIdentity(const std::filesystem::path &)>>(&rhea::RunIdentity::of_checkpoint));
LINKS(static_cast<Pointer<RunIdentity(const std::filesystem::path &)>>(&rhea::RunIdentity::of_results));
LINKS(static_cast<Member<rhea::RunIdentity, void(rhea::RunIdentity::Part, std::uint64_t)>>(&rhea::RunIdentity::set));
LINKS(static_cast<Member<rhea::RunIdentity, void(const DataLoader &, const DataLoader *)>>(&rhea::RunIdentity::set_data));
LINKS(static_cast<Member<rhea::RunIdentity, rhea::RunIdentity::Check(rhea::RunIdentity::Part, const RunIdentity &) const>>(&rhea::RunIdentity::check));
LINKS(static_cast<Member<rhea::RunIdentity, bool(const std::filesystem::path &) const>>(&rhea::RunIdentity::has_other_data_than));
LINKS(static_cast<Member<rhea::RunIdentity, const std::map<std::string, std::string> &() const>>(&rhea::RunIdentity::stamp));
LINKS(static_cast<Member<rhea::RunIdentity, std::string() const>>(&rhea::RunIdentity::json));
static_assert(sizeof(rhea::ChangedSetting) > 0);
SAME(decltype(rhea::ChangedSetting::name), std::string);
SAME(decltype(rhea::ChangedSetting::value), std::string);
SAME(decltype(rhea::ChangedSetting::old_value), std::string);
SAME(decltype(rhea::ChangedSetting::affects), Affects);
VALID(rhea::ChangedSetting{.name = value<std::string>(), .value = value<std::string>(), .old_value = value<std::string>(), .affects = value<Affects>()});
}
#endif

#if (!defined(SECTION) || SECTION == 143)
#include <rhea/train/run_length.h>
namespace rhea {
SAME(decltype(rhea::kOverrun), const double);
LINKS(static_cast<Pointer<void(Progress &, const Budget &, std::optional<std::int64_t>, LrSchedule &)>>(&rhea::plan_run_length));
LINKS(static_cast<Pointer<void(Progress &, Budget, std::int64_t, std::optional<std::int64_t>, LrSchedule &)>>(&rhea::plan_larger_steps));
}
#endif

#if (!defined(SECTION) || SECTION == 144)
#include <rhea/train/run_log.h>
namespace rhea {
static_assert(sizeof(rhea::RunLog) > 0);
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const Tokenizer &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const RunSpec &) const>>(&rhea::RunLog::save_spec));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const StepLosses &, double)>>(&rhea::RunLog::count_step));
LINKS(static_cast<Member<rhea::RunLog, bool(const Progress &, const Budget &) const>>(&rhea::RunLog::is_due));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const StepTotals &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const ValidationResult &)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(const MemoryPlan &)>>(&rhea::RunLog::replace_plan));
LINKS(static_cast<Member<rhea::RunLog, void(double)>>(&rhea::RunLog::exclude));
LINKS(static_cast<Member<rhea::RunLog, void(ScoringCost)>>(&rhea::RunLog::expect_scoring));
LINKS(static_cast<Member<rhea::RunLog, std::function<void (double)>(std::string)>>(&rhea::RunLog::show_activity));
LINKS(static_cast<Member<rhea::RunLog, void(std::string)>>(&rhea::RunLog::set_stop_cause));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const std::string &)>>(&rhea::RunLog::finish));
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const std::string &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const GlobalLosses &, const at::Tensor &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(Progress, const Budget &, const std::string &, bool)>>(&rhea::RunLog::finish));
LINKS(static_cast<Member<rhea::RunLog, bool() const>>(&rhea::RunLog::is_finished));
static_assert(sizeof(rhea::MemoryPlan) > 0);
SAME(decltype(rhea::MemoryPlan::weights), std::int64_t);
SAME(decltype(rhea::MemoryPlan::gradients), std::int64_t);
SAME(decltype(rhea::MemoryPlan::optimizer), std::int64_t);
SAME(decltype(rhea::MemoryPlan::activations), std::int64_t);
SAME(decltype(rhea::MemoryPlan::buffers), std::int64_t);
SAME(decltype(rhea::MemoryPlan::checkpoint), std::int64_t);
SAME(decltype(rhea::MemoryPlan::program), std::int64_t);
SAME(decltype(rhea::MemoryPlan::peak), std::int64_t);
VALID(rhea::MemoryPlan{.weights = value<std::int64_t>(), .gradients = value<std::int64_t>(), .optimizer = value<std::int64_t>(), .activations = value<std::int64_t>(), .buffers = value<std::int64_t>(), .checkpoint = value<std::int64_t>(), .program = value<std::int64_t>(), .peak = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoringCost) > 0);
SAME(decltype(rhea::ScoringCost::steps_left), std::function<double (std::int64_t, std::int64_t)>);
VALID(rhea::ScoringCost{.steps_left = value<std::function<double (std::int64_t, std::int64_t)>>()});
}
#endif

// rhea/train/sample.h: as in ead3562

// rhea/train/step.h: as in ead3562

// rhea/train/training_state.h: as in 3d9d9048

// rhea/train/validate.h: as in ead3562
