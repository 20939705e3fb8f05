// rhea/train/budget.h: as in ead3562

// rhea/train/build.h: as in 3d9d9048

// rhea/train/checkpointer.h: as in 51d3e38b

// rhea/train/gradients.h: as in 51d3e38b

// rhea/train/losses.h: as in ead3562

// rhea/train/memory/memory_check.h: as in 51d3e38b

// rhea/train/microbatch.h: as in ead3562

// rhea/train/mixed_precision.h: as in 51d3e38b

// rhea/train/objectives/objective.h: as in ead3562

#if (!defined(SECTION) || SECTION == 144)
#include <rhea/train/plan/indexed_plan.h>
namespace rhea {
static_assert(sizeof(rhea::IndexedPlan) > 0);
static_assert(std::is_convertible_v<rhea::IndexedPlan*, TrainingPlan*>);
LINKS(&construct<rhea::IndexedPlan, const IndexedConfig &, const World &, std::int64_t, std::uint64_t>);
LINKS(static_cast<Pointer<TrainableModel(const IndexedPlan &, std::unique_ptr<Module>)>>(&rhea::build_model));
LINKS(static_cast<Pointer<TrainableModel(const IndexedPlan &, std::unique_ptr<Module>, const ParallelGroups &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<at::Tensor(const Microbatch &)>>(&rhea::example_indices));
LINKS(static_cast<Pointer<at::Tensor(const RunContext &, const Microbatch &, std::string_view, at::IntArrayRef)>>(&rhea::example_randn));
}
#endif

#if (!defined(SECTION) || SECTION == 145)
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
LINKS(static_cast<Member<rhea::TrainingPlan, const ReplayPlan *() const>>(&rhea::TrainingPlan::replay));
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
  SAME(decltype(SubclassOfTrainingPlan::replay_), std::shared_ptr<const ReplayPlan>);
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

// rhea/train/plan/training_run.h: as in 3d9d9048

// rhea/train/profiler.h: as in ead3562

// rhea/train/program.h: as in 35987b3

// rhea/train/progress.h: as in ead3562

// rhea/train/run/bookkeeping.h: as in ead3562

#if (!defined(SECTION) || SECTION == 151)
#include <rhea/train/run/identity.h>
namespace rhea {
static_assert(sizeof(rhea::RunIdentity) > 0);
VALID(rhea::RunIdentity::Part::kData);
VALID(rhea::RunIdentity::Part::kTargets);
VALID(rhea::RunIdentity::Part::kHeldOut);
VALID(rhea::RunIdentity::Part::kReward);
VALID(rhea::RunIdentity::Part::kColumns);
VALID(rhea::RunIdentity::Check::kPassed);
VALID(rhea::RunIdentity::Check::kFailed);
VALID(rhea::RunIdentity::Check::kNotChecked);
SAME(decltype(rhea::RunIdentity::kFileName), const char *const);
LINKS(static_cast<Pointer<RunIdentity(const std::filesystem::path &)>>(&rhea::RunIdentity::of_checkpoint));
LINKS(static_cast<Pointer<RunIdentity(const std::filesystem::path &)>>(&rhea::RunIdentity::of_results));
LINKS(static_cast<Member<rhea::RunIdentity, void(rhea::RunIdentity::Part, std::uint64_t)>>(&rhea::RunIdentity::set));
LINKS(static_cast<Member<rhea::RunIdentity, void(const DataLoader &, const DataLoader *)>>(&rhea::RunIdentity::set_data));
LINKS(static_cast<Member<rhea::RunIdentity, void(const std::string &, std::uint64_t)>>(&rhea::RunIdentity::add_input));
LINKS(static_cast<Member<rhea::RunIdentity, rhea::RunIdentity::Check(rhea::RunIdentity::Part, const RunIdentity &) const>>(&rhea::RunIdentity::check));
LINKS(static_cast<Member<rhea::RunIdentity, bool(const std::filesystem::path &) const>>(&rhea::RunIdentity::has_other_data_than));
LINKS(static_cast<Member<rhea::RunIdentity, std::string(const RunIdentity &) const>>(&rhea::RunIdentity::changed_input));
LINKS(static_cast<Member<rhea::RunIdentity, bool() const>>(&rhea::RunIdentity::has_inputs));
LINKS(static_cast<Member<rhea::RunIdentity, std::string() const>>(&rhea::RunIdentity::describe));
LINKS(static_cast<Member<rhea::RunIdentity, const std::map<std::string, std::string> &() const>>(&rhea::RunIdentity::stamp));
LINKS(static_cast<Member<rhea::RunIdentity, std::string() const>>(&rhea::RunIdentity::json));
}
#endif

// rhea/train/run/prepare_model.h: as in dbd1301c

#if (!defined(SECTION) || SECTION == 153)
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
static_assert(sizeof(rhea::ChangedSetting) > 0);
SAME(decltype(rhea::ChangedSetting::name), std::string);
SAME(decltype(rhea::ChangedSetting::value), std::string);
SAME(decltype(rhea::ChangedSetting::old_value), std::string);
SAME(decltype(rhea::ChangedSetting::affects), Affects);
VALID(rhea::ChangedSetting{.name = value<std::string>(), .value = value<std::string>(), .old_value = value<std::string>(), .affects = value<Affects>()});
}
#endif

// rhea/train/run_length.h: as in 51d3e38b

// rhea/train/run_log.h: as in 51d3e38b

// rhea/train/sample.h: as in ead3562

// rhea/train/step.h: as in ead3562

// rhea/train/training_state.h: as in 3d9d9048

// rhea/train/validate.h: as in ead3562
