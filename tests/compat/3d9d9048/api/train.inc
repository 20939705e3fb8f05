// rhea/train/budget.h: as in ead3562

#if (!defined(SECTION) || SECTION == 123)
#include <rhea/train/build.h>
namespace rhea {
LINKS(static_cast<Pointer<WorldOptions(const TrainConfig &)>>(&rhea::world_options));
static_assert(sizeof(rhea::DataParallelDegrees) > 0);
SAME(decltype(rhea::DataParallelDegrees::replicate), int);
SAME(decltype(rhea::DataParallelDegrees::shard), int);
LINKS(static_cast<Member<rhea::DataParallelDegrees, int() const>>(&rhea::DataParallelDegrees::size));
LINKS(static_cast<Member<rhea::DataParallelDegrees, int(int) const>>(&rhea::DataParallelDegrees::fsdp_size));
VALID(rhea::DataParallelDegrees{.replicate = value<int>(), .shard = value<int>()});
LINKS(static_cast<Pointer<DataParallelDegrees(const ParallelismConfig &, int)>>(&rhea::data_parallel_degrees));
LINKS(static_cast<Pointer<ModelParallelDegrees(const ParallelismConfig &)>>(&rhea::model_parallel_degrees));
LINKS(static_cast<Pointer<Mesh(const World &, const ParallelismConfig &)>>(&rhea::build_mesh));
LINKS(static_cast<Pointer<ParallelOptions(const TrainConfig &)>>(&rhea::parallel_options));
LINKS(static_cast<Pointer<bool(const TrainConfig &, at::Device)>>(&rhea::shards_frozen_weights));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const PretrainConfig &, std::int64_t)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::int64_t(const ActivationCheckpointConfig &)>>(&rhea::recompute_every));
LINKS(static_cast<Pointer<std::int64_t(const TrainingConfig &, int)>>(&rhea::microbatches_per_step));
LINKS(static_cast<Pointer<std::string(const TrainingConfig &, int)>>(&rhea::describe_batch));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const PretrainConfig &, const std::filesystem::path &)>>(&rhea::build_tokenizer));
VALID(rhea::build_tokenizer(value<const PretrainConfig &>()));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const TokenizerConfig &, const std::filesystem::path &)>>(&rhea::build_tokenizer));
LINKS(static_cast<Pointer<void(const Dataset &, const Tokenizer &, const Model &)>>(&rhea::require_embeddings));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const TrainConfig &, const Dataset &, const Tokenizer &, const BatchDimInfo &)>>(&rhea::build_dataloader));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const TrainConfig &, const Dataset &, const Tokenizer &, const BatchDimInfo &)>>(&rhea::build_validation_loader));
static_assert(sizeof(rhea::DataPlan) > 0);
SAME(decltype(rhea::DataPlan::files), std::size_t);
SAME(decltype(rhea::DataPlan::bytes), std::uint64_t);
SAME(decltype(rhea::DataPlan::tokenizer_entries), std::int64_t);
VALID(rhea::DataPlan{.files = value<std::size_t>(), .bytes = value<std::uint64_t>(), .tokenizer_entries = value<std::int64_t>()});
LINKS(static_cast<Pointer<DataPlan(const TrainConfig &)>>(&rhea::plan_data));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const OptimizerConfig &, std::vector<NamedTensor>)>>(&rhea::build_optimizer));
LINKS(static_cast<Pointer<LrSchedule(const LrSchedulerConfig &, std::int64_t)>>(&rhea::build_lr_schedule));
LINKS(static_cast<Pointer<std::unique_ptr<OutlierGuard>(const OptimizerConfig &)>>(&rhea::build_outlier_guard));
LINKS(static_cast<Pointer<ProfilerOptions(const TrainConfig &)>>(&rhea::profiler_options));
LINKS(static_cast<Pointer<Budget(const TrainingConfig &)>>(&rhea::build_budget));
LINKS(static_cast<Pointer<Budget(const TrainingConfig &, const Model &, int)>>(&rhea::build_budget));
static_assert(sizeof(rhea::NormType) > 0);
SAME(decltype(rhea::NormType::p), double);
LINKS(static_cast<Member<rhea::NormType, double() const>>(&rhea::NormType::operator double));
VALID(rhea::NormType{.p = value<double>()});
LINKS(static_cast<Pointer<NormType(const TrainingConfig &)>>(&rhea::norm_type));
static_assert(sizeof(rhea::TrainingData) > 0);
SAME(decltype(rhea::TrainingData::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::TrainingData::tokenizer_path), std::filesystem::path);
SAME(decltype(rhea::TrainingData::corpora), Corpora);
SAME(decltype(rhea::TrainingData::loader), std::unique_ptr<DataLoader>);
SAME(decltype(rhea::TrainingData::validation), std::unique_ptr<DataLoader>);
VALID(rhea::TrainingData{.tokenizer = value<std::unique_ptr<Tokenizer>>(), .tokenizer_path = value<std::filesystem::path>(), .corpora = value<Corpora>(), .loader = value<std::unique_ptr<DataLoader>>(), .validation = value<std::unique_ptr<DataLoader>>()});
LINKS(static_cast<Pointer<TrainingData(const PretrainConfig &, const BatchDimInfo &)>>(&rhea::build_data));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const PretrainConfig &, const Model &)>>(&rhea::build_optimizer));
LINKS(static_cast<Pointer<LrSchedule(const PretrainConfig &)>>(&rhea::build_lr_schedule));
LINKS(static_cast<Pointer<at::Tensor(Model &, double, NormType)>>(&rhea::clip_gradients));
namespace by_name { using rhea::build_mesh; }
namespace by_name { using rhea::build_outlier_guard; }
namespace by_name { using rhea::build_budget; }
static_assert(sizeof(rhea::Dataset) > 0);
SAME(decltype(rhea::Dataset::corpora), Corpora);
SAME(decltype(rhea::Dataset::framing), FramingOptions);
SAME(decltype(rhea::Dataset::format), std::shared_ptr<const SampleFormat>);
SAME(decltype(rhea::Dataset::streams), std::vector<std::shared_ptr<const FileStream>>);
VALID(rhea::Dataset{.corpora = value<Corpora>(), .framing = value<FramingOptions>(), .format = value<std::shared_ptr<const SampleFormat>>(), .streams = value<std::vector<std::shared_ptr<const FileStream>>>()});
static_assert(sizeof(rhea::OutlierGuard) > 0);
LINKS(&construct<rhea::OutlierGuard, const OutlierGuardOptions &>);
LINKS(static_cast<Member<rhea::OutlierGuard, bool(double, double)>>(&rhea::OutlierGuard::is_outlier));
LINKS(static_cast<Member<rhea::OutlierGuard, double() const>>(&rhea::OutlierGuard::loss_z));
LINKS(static_cast<Member<rhea::OutlierGuard, double() const>>(&rhea::OutlierGuard::grad_norm_z));
LINKS(static_cast<Member<rhea::OutlierGuard, std::vector<double>() const>>(&rhea::OutlierGuard::state));
LINKS(static_cast<Member<rhea::OutlierGuard, void(std::span<const double>)>>(&rhea::OutlierGuard::load_state));
static_assert(sizeof(rhea::OutlierGuardOptions) > 0);
SAME(decltype(rhea::OutlierGuardOptions::max_loss_z), double);
SAME(decltype(rhea::OutlierGuardOptions::max_grad_norm_z), double);
SAME(decltype(rhea::OutlierGuardOptions::window), std::size_t);
VALID(rhea::OutlierGuardOptions{.max_loss_z = value<double>(), .max_grad_norm_z = value<double>(), .window = value<std::size_t>()});
}
namespace rhea::compat {
LINKS(static_cast<Pointer<Mesh(const World &, const ParallelismConfig &)>>(&rhea::compat::build_replicated_mesh));
}
#endif

#if (!defined(SECTION) || SECTION == 124)
#include <rhea/train/checkpointer.h>
namespace rhea {
static_assert(sizeof(rhea::Checkpointer) > 0);
LINKS(&construct<rhea::Checkpointer, const TrainConfig &, const World &, const Layout &, RunFolder &, const Tokenizer &>);
LINKS(static_cast<Member<rhea::Checkpointer, std::optional<std::int64_t>(const TrainingState &)>>(&rhea::Checkpointer::load));
LINKS(static_cast<Member<rhea::Checkpointer, const StartingPoint &() const>>(&rhea::Checkpointer::start));
LINKS(static_cast<Member<rhea::Checkpointer, const RunIdentity &() const>>(&rhea::Checkpointer::identity));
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

// rhea/train/gradients.h: as in ead3562

// rhea/train/losses.h: as in ead3562

// rhea/train/memory/memory_check.h: as in ead3562

// rhea/train/microbatch.h: as in ead3562

// rhea/train/mixed_precision.h: as in ead3562

// rhea/train/objectives/objective.h: as in ead3562

#if (!defined(SECTION) || SECTION == 132)
#include <rhea/train/plan/plan.h>
namespace rhea {
LINKS(static_cast<Pointer<World(const TrainConfig &)>>(&rhea::build_world));
static_assert(sizeof(rhea::TrainingPlan) > 0);
LINKS(static_cast<Member<rhea::TrainingPlan, const TrainConfig &() const>>(&rhea::TrainingPlan::config));
LINKS(static_cast<Member<rhea::TrainingPlan, bool(RunFeature) const>>(&rhea::TrainingPlan::has));
LINKS(static_cast<Member<rhea::TrainingPlan, ValueOrigin(const std::string &) const>>(&rhea::TrainingPlan::origin));
LINKS(static_cast<Member<rhea::TrainingPlan, const World &() const>>(&rhea::TrainingPlan::world));
LINKS(static_cast<Member<rhea::TrainingPlan, const Mesh &() const>>(&rhea::TrainingPlan::mesh));
LINKS(static_cast<Member<rhea::TrainingPlan, BatchDimInfo() const>>(&rhea::TrainingPlan::batch_dim));
LINKS(static_cast<Member<rhea::TrainingPlan, RunFolder &() const>>(&rhea::TrainingPlan::folder));
LINKS(static_cast<Member<rhea::TrainingPlan, const Tokenizer &() const>>(&rhea::TrainingPlan::tokenizer));
LINKS(static_cast<Member<rhea::TrainingPlan, const Dataset &() const>>(&rhea::TrainingPlan::dataset));
LINKS(static_cast<Member<rhea::TrainingPlan, const std::map<std::string, std::string> &() const>>(&rhea::TrainingPlan::checkpoint_files));
struct SubclassOfTrainingPlan : rhea::TrainingPlan {
  SubclassOfTrainingPlan(const TrainConfig & p0, const World & p1, const DryRun * p2) : rhea::TrainingPlan(std::forward<decltype(p0)>(p0), std::forward<decltype(p1)>(p1), std::forward<decltype(p2)>(p2)) {}
  LINKS(static_cast<Member<rhea::TrainingPlan, void(const Model &)>>(&SubclassOfTrainingPlan::check_model));
  SAME(decltype(SubclassOfTrainingPlan::config_), const TrainConfig *);
  SAME(decltype(SubclassOfTrainingPlan::world_), const World *);
  SAME(decltype(SubclassOfTrainingPlan::features_), RunFeatures);
  SAME(decltype(SubclassOfTrainingPlan::mesh_), Mesh);
  SAME(decltype(SubclassOfTrainingPlan::batch_dim_), BatchDimInfo);
  SAME(decltype(SubclassOfTrainingPlan::folder_), std::unique_ptr<RunFolder>);
  SAME(decltype(SubclassOfTrainingPlan::tokenizer_), std::unique_ptr<Tokenizer>);
  SAME(decltype(SubclassOfTrainingPlan::dataset_), Dataset);
  SAME(decltype(SubclassOfTrainingPlan::checkpoint_files_), std::map<std::string, std::string>);
};
static_assert(!std::is_abstract_v<SubclassOfTrainingPlan>);
static_assert(sizeof(rhea::PretrainPlan) > 0);
static_assert(std::is_convertible_v<rhea::PretrainPlan*, TrainingPlan*>);
LINKS(&construct<rhea::PretrainPlan, const PretrainConfig &, const World &, const DryRun *>);
VALID(new rhea::PretrainPlan(value<const PretrainConfig &>(), value<const World &>()));
LINKS(static_cast<Member<rhea::PretrainPlan, const PretrainConfig &() const>>(&rhea::PretrainPlan::config));
static_assert(sizeof(rhea::DataLoaders) > 0);
LINKS(&construct<rhea::DataLoaders, const TrainingPlan &, const BatchDimInfo &, const BatchDimInfo &>);
LINKS(static_cast<Member<rhea::DataLoaders, DataLoader &() const>>(&rhea::DataLoaders::training));
LINKS(static_cast<Member<rhea::DataLoaders, DataLoader *() const>>(&rhea::DataLoaders::validation));
static_assert(sizeof(rhea::TrainableModel) > 0);
LINKS(&construct<rhea::TrainableModel, std::unique_ptr<Model>, PreparedModel>);
LINKS(static_cast<Member<rhea::TrainableModel, Model &() const>>(&rhea::TrainableModel::operator*));
LINKS(static_cast<Member<rhea::TrainableModel, Model *() const>>(&rhea::TrainableModel::operator->));
LINKS(static_cast<Member<rhea::TrainableModel, MixedPrecision &()>>(&rhea::TrainableModel::precision));
LINKS(static_cast<Member<rhea::TrainableModel, Layout &()>>(&rhea::TrainableModel::layout));
LINKS(static_cast<Pointer<DataLoaders(const TrainingPlan &)>>(&rhea::build_loaders));
LINKS(static_cast<Pointer<TrainableModel(const PretrainPlan &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<TrainableModel(const PretrainPlan &, const ParallelGroups &)>>(&rhea::build_model));
static_assert(sizeof(rhea::RunFeatures) > 0);
LINKS(&construct<rhea::RunFeatures, const TrainConfig &>);
LINKS(static_cast<Member<rhea::RunFeatures, void(RunFeature, bool)>>(&rhea::RunFeatures::set));
LINKS(static_cast<Member<rhea::RunFeatures, bool(RunFeature) const>>(&rhea::RunFeatures::has));
LINKS(static_cast<Member<rhea::RunFeatures, std::string_view(RunFeature) const>>(&rhea::RunFeatures::name));
}
#endif

#if (!defined(SECTION) || SECTION == 133)
#include <rhea/train/plan/training_run.h>
namespace rhea {
static_assert(sizeof(rhea::TrainingRun) > 0);
LINKS(&construct<rhea::TrainingRun, const TrainingPlan &, const DataLoaders &, TrainableModel &, Optimizer &, Optimizer *>);
VALID(new rhea::TrainingRun(value<const TrainingPlan &>(), value<const DataLoaders &>(), value<TrainableModel &>(), value<Optimizer &>()));
LINKS(static_cast<Member<rhea::TrainingRun, void(const std::string &, std::vector<NamedTensor> &)>>(&rhea::TrainingRun::register_state));
LINKS(static_cast<Member<rhea::TrainingRun, void(const std::string &, at::Tensor &)>>(&rhea::TrainingRun::register_state));
LINKS(static_cast<Member<rhea::TrainingRun, void(const std::string &, double &)>>(&rhea::TrainingRun::register_state));
LINKS(static_cast<Member<rhea::TrainingRun, void(const std::string &, std::int64_t &)>>(&rhea::TrainingRun::register_state));
LINKS(static_cast<Member<rhea::TrainingRun, Progress &()>>(&rhea::TrainingRun::progress));
LINKS(static_cast<Member<rhea::TrainingRun, LrSchedule &()>>(&rhea::TrainingRun::schedule));
LINKS(static_cast<Member<rhea::TrainingRun, double() const>>(&rhea::TrainingRun::learning_rate));
LINKS(static_cast<Member<rhea::TrainingRun, RunContext &()>>(&rhea::TrainingRun::context));
LINKS(static_cast<Member<rhea::TrainingRun, RunContext &()>>(&rhea::TrainingRun::operator rhea::RunContext &));
LINKS(static_cast<Pointer<bool(TrainingRun &)>>(&rhea::should_continue_training));
LINKS(static_cast<Pointer<std::vector<Microbatch>(TrainingRun &)>>(&rhea::begin_step));
LINKS(static_cast<Pointer<std::optional<std::vector<Batch>>(TrainingRun &, LrSchedule &)>>(&rhea::begin_step));
LINKS(static_cast<Pointer<StepLosses(TrainingRun &, std::span<const Microbatch>, const LossFunction &)>>(&rhea::compute_gradients));
LINKS(static_cast<Pointer<StepLosses(TrainingRun &, std::span<const Microbatch>, const Objective &)>>(&rhea::compute_gradients));
LINKS(static_cast<Pointer<StepTotals(TrainingRun &, const StepLosses &)>>(&rhea::compute_global_losses));
LINKS(static_cast<Pointer<Update(TrainingRun &, double, const StepTotals &)>>(&rhea::run_optimizer_step));
}
#endif

// rhea/train/profiler.h: as in ead3562

// rhea/train/program.h: as in 35987b3

// rhea/train/progress.h: as in ead3562

// rhea/train/run/bookkeeping.h: as in ead3562

// rhea/train/run/finetune_results.h: as in ead3562

// rhea/train/run/prepare_model.h: as in ead3562

#if (!defined(SECTION) || SECTION == 140)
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

// rhea/train/run_length.h: as in ead3562

#if (!defined(SECTION) || SECTION == 142)
#include <rhea/train/run_log.h>
namespace rhea {
static_assert(sizeof(rhea::RunLog) > 0);
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const Tokenizer &, std::optional<std::int64_t>>);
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

#if (!defined(SECTION) || SECTION == 145)
#include <rhea/train/training_state.h>
namespace rhea {
SAME(decltype(rhea::kRecipeStateMark), const char *const);
static_assert(sizeof(rhea::TrainingState) > 0);
SAME(decltype(rhea::TrainingState::model), Model &);
SAME(decltype(rhea::TrainingState::optimizer), Optimizer &);
SAME(decltype(rhea::TrainingState::progress), Progress &);
SAME(decltype(rhea::TrainingState::loader), DataLoader &);
SAME(decltype(rhea::TrainingState::precision), MixedPrecision &);
SAME(decltype(rhea::TrainingState::guard), OutlierGuard *);
SAME(decltype(rhea::TrainingState::base), std::string);
SAME(decltype(rhea::TrainingState::outer_optimizer), Optimizer *);
VALID(rhea::TrainingState{.model = value<Model &>(), .optimizer = value<Optimizer &>(), .progress = value<Progress &>(), .loader = value<DataLoader &>(), .precision = value<MixedPrecision &>(), .guard = value<OutlierGuard *>(), .base = value<std::string>(), .outer_optimizer = value<Optimizer *>()});
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::fingerprint));
LINKS(static_cast<Pointer<std::int64_t(const Model &)>>(&rhea::weight_checksum));
LINKS(static_cast<Pointer<Snapshot(const TrainingState &, const std::string &, bool)>>(&rhea::gather));
VALID(rhea::gather(value<const TrainingState &>()));
LINKS(static_cast<Pointer<Progress(const std::string &)>>(&rhea::progress_of));
LINKS(static_cast<Pointer<std::string(const std::string &)>>(&rhea::request_of));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &, const std::vector<std::string> &)>>(&rhea::restore));
LINKS(static_cast<Pointer<void(const TrainingState &, const Snapshot &, const std::vector<std::string> &, const std::string &)>>(&rhea::restore));
LINKS(static_cast<Pointer<Snapshot(const TrainingState &)>>(&rhea::gather_part));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &)>>(&rhea::restore_part));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &)>>(&rhea::restore_model));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &, const CompactIndex &, const std::vector<std::string> &)>>(&rhea::restore));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &, const CompactIndex &)>>(&rhea::restore_model));
}
#endif

// rhea/train/validate.h: as in ead3562
