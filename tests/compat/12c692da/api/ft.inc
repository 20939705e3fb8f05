#if (!defined(SECTION) || SECTION == 71)
#include <rhea/ft/build_replicas.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Replicas>(const FaultToleranceConfig &, const TrainingPlan &, TrainingRun &, ReplicaMesh &, std::function<StepTotals (std::span<const Microbatch>)>, std::function<Update (const StepTotals &)>, ReplicaEvaluator *)>>(&rhea::build_replicas));
VALID(rhea::build_replicas(value<const FaultToleranceConfig &>(), value<const TrainingPlan &>(), value<TrainingRun &>(), value<ReplicaMesh &>(), value<std::function<StepTotals (std::span<const Microbatch>)>>(), value<std::function<Update (const StepTotals &)>>()));
static_assert(sizeof(rhea::ReplicaMesh) > 0);
LINKS(&construct<rhea::ReplicaMesh, const World &, const Mesh &, ReplicaTopology>);
VALID(new rhea::ReplicaMesh(value<const World &>(), value<const Mesh &>()));
LINKS(static_cast<Member<rhea::ReplicaMesh, ParallelGroups()>>(&rhea::ReplicaMesh::groups));
LINKS(static_cast<Member<rhea::ReplicaMesh, bool() const>>(&rhea::ReplicaMesh::is_hierarchical));
LINKS(static_cast<Member<rhea::ReplicaMesh, BatchDimInfo() const>>(&rhea::ReplicaMesh::own_batch_dim));
LINKS(static_cast<Member<rhea::ReplicaMesh, std::vector<MeshDim>(int) const>>(&rhea::ReplicaMesh::dims));
LINKS(static_cast<Member<rhea::ReplicaMesh, void(const std::function<void ()> &)>>(&rhea::ReplicaMesh::alone));
LINKS(static_cast<Member<rhea::ReplicaMesh, ProcessGroup &()>>(&rhea::ReplicaMesh::counterparts));
LINKS(static_cast<Member<rhea::ReplicaMesh, void(std::unique_ptr<MetRanks>)>>(&rhea::ReplicaMesh::meet));
LINKS(static_cast<Member<rhea::ReplicaMesh, void()>>(&rhea::ReplicaMesh::leave));
LINKS(static_cast<Member<rhea::ReplicaMesh, const MetRanks *() const>>(&rhea::ReplicaMesh::met));
LINKS(static_cast<Member<rhea::ReplicaMesh, bool() const>>(&rhea::ReplicaMesh::has_failed));
VALID(rhea::ReplicaTopology::kFlat);
VALID(rhea::ReplicaTopology::kHierarchical);
static_assert(sizeof(rhea::MetRanks) > 0);
SAME(decltype(rhea::MetRanks::ranks), Ranks);
SAME(decltype(rhea::MetRanks::mesh), Mesh);
SAME(decltype(rhea::MetRanks::addresses), std::vector<std::string>);
VALID(rhea::MetRanks{.ranks = value<Ranks>(), .mesh = value<Mesh>(), .addresses = value<std::vector<std::string>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 72)
#include <rhea/ft/config/fault_tolerant_config.h>
namespace rhea {
static_assert(sizeof(rhea::FaultToleranceConfig) > 0);
SAME(decltype(rhea::FaultToleranceConfig::enable), bool);
SAME(decltype(rhea::FaultToleranceConfig::group_size), std::int64_t);
SAME(decltype(rhea::FaultToleranceConfig::replica_id), std::int64_t);
SAME(decltype(rhea::FaultToleranceConfig::lighthouse), std::string);
SAME(decltype(rhea::FaultToleranceConfig::sync_steps), std::int64_t);
LINKS(static_cast<Member<rhea::FaultToleranceConfig, void(KeyTable &)>>(&rhea::FaultToleranceConfig::declare));
VALID(rhea::FaultToleranceConfig{.enable = value<bool>(), .group_size = value<std::int64_t>(), .replica_id = value<std::int64_t>(), .lighthouse = value<std::string>(), .sync_steps = value<std::int64_t>()});
static_assert(sizeof(rhea::FaultTolerantConfig) > 0);
static_assert(std::is_convertible_v<rhea::FaultTolerantConfig*, PretrainConfig*>);
SAME(decltype(rhea::FaultTolerantConfig::fault_tolerance), FaultToleranceConfig);
LINKS(static_cast<Member<rhea::FaultTolerantConfig, void(KeyTable &)>>(&rhea::FaultTolerantConfig::declare));
LINKS(static_cast<Member<rhea::FaultTolerantConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::FaultTolerantConfig::with_defaults));
struct SubclassOfFaultTolerantConfig : rhea::FaultTolerantConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
};
static_assert(!std::is_abstract_v<SubclassOfFaultTolerantConfig>);
static_assert(sizeof(rhea::DilocoConfig) > 0);
static_assert(std::is_convertible_v<rhea::DilocoConfig*, FaultTolerantConfig*>);
LINKS(&construct<rhea::DilocoConfig>);
SAME(decltype(rhea::DilocoConfig::num_fragments), std::int64_t);
SAME(decltype(rhea::DilocoConfig::outer_lr), double);
SAME(decltype(rhea::DilocoConfig::outer_momentum), double);
SAME(decltype(rhea::DilocoConfig::fragment_by), std::string);
SAME(decltype(rhea::DilocoConfig::fragment_sync_delay), std::int64_t);
SAME(decltype(rhea::DilocoConfig::should_quantize), bool);
LINKS(static_cast<Member<rhea::DilocoConfig, void(KeyTable &)>>(&rhea::DilocoConfig::declare));
LINKS(static_cast<Member<rhea::DilocoConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::DilocoConfig::with_defaults));
LINKS(static_cast<Member<rhea::DilocoConfig, int() const>>(&rhea::DilocoConfig::copies_of_weights));
struct SubclassOfDilocoConfig : rhea::DilocoConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  int copies_of_weights() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDilocoConfig>);
LINKS(static_cast<Pointer<std::size_t(const DilocoConfig &, int)>>(&rhea::microbatches_of_local_step));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::configures_replica_groups));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::configures_diloco));
LINKS(static_cast<Pointer<std::string(const FaultTolerantConfig &)>>(&rhea::shared_settings));
LINKS(static_cast<Pointer<std::string(const TrainConfig &)>>(&rhea::learning_settings));
LINKS(static_cast<Pointer<std::string(const TrainConfig &)>>(&rhea::update_settings));
LINKS(static_cast<Pointer<void(const FaultTolerantConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const FaultTolerantConfig &)>>(&rhea::check_plan));
LINKS(static_cast<Pointer<const FeatureRules &()>>(&rhea::replica_rules));
LINKS(static_cast<Pointer<void(const FaultToleranceConfig &, const OptimizerConfig &, const char *)>>(&rhea::check_replica));
LINKS(static_cast<Pointer<void(FaultTolerantConfig &, int)>>(&rhea::adapt_to_group));
namespace by_name { using rhea::for_this_group; }
LINKS(static_cast<Pointer<FaultTolerantConfig(const FaultTolerantConfig &, int)>>(&rhea::for_this_torchft_group));
SAME(rhea::FeatureRules, std::vector<FeatureRule>);
static_assert(sizeof(rhea::FeatureRule) > 0);
SAME(decltype(rhea::FeatureRule::subject), std::variant<RunFeature, std::string_view>);
SAME(decltype(rhea::FeatureRule::excluded), std::vector<RunFeature>);
SAME(decltype(rhea::FeatureRule::reason), std::string_view);
VALID(rhea::FeatureRule{.subject = value<std::variant<RunFeature, std::string_view>>(), .excluded = value<std::vector<RunFeature>>(), .reason = value<std::string_view>()});
VALID(rhea::RunFeature::kFsdp);
VALID(rhea::RunFeature::kTensorParallelism);
VALID(rhea::RunFeature::kPipelineParallelism);
VALID(rhea::RunFeature::kContextParallelism);
VALID(rhea::RunFeature::kExpertParallelism);
VALID(rhea::RunFeature::kReplicatedBase);
VALID(rhea::RunFeature::kBf16Weights);
VALID(rhea::RunFeature::kFloat16);
VALID(rhea::RunFeature::kInt16);
VALID(rhea::RunFeature::kAdamW8bit);
VALID(rhea::RunFeature::kMuon);
VALID(rhea::RunFeature::kSgd);
VALID(rhea::RunFeature::kLoraPlus);
VALID(rhea::RunFeature::kEmbeddingLr);
VALID(rhea::RunFeature::kMatrixDecay);
VALID(rhea::RunFeature::kOutlierGuard);
VALID(rhea::RunFeature::kStreaming);
VALID(rhea::RunFeature::kColumns);
VALID(rhea::RunFeature::kExampleWeights);
VALID(rhea::RunFeature::kEpochs);
VALID(rhea::RunFeature::kAutoEpochs);
VALID(rhea::RunFeature::kRestartedData);
VALID(rhea::RunFeature::kBudget);
VALID(rhea::RunFeature::kTargetLoss);
VALID(rhea::RunFeature::kFixedSchedule);
VALID(rhea::RunFeature::kFindLength);
VALID(rhea::RunFeature::kValidationFile);
VALID(rhea::RunFeature::kHoldOut);
VALID(rhea::RunFeature::kNoValidation);
VALID(rhea::RunFeature::kNoCheckpoints);
VALID(rhea::RunFeature::kRequeueing);
VALID(rhea::RunFeature::kFullFinetune);
VALID(rhea::RunFeature::kAdapter);
VALID(rhea::RunFeature::kDora);
VALID(rhea::RunFeature::kDropout);
VALID(rhea::RunFeature::kAdapterOptions);
VALID(rhea::RunFeature::kQuantizedBase);
VALID(rhea::RunFeature::kQat);
VALID(rhea::RunFeature::kMergedModel);
VALID(rhea::RunFeature::kHalfResult);
VALID(rhea::RunFeature::kSelection);
VALID(rhea::RunFeature::kNoEvaluation);
VALID(rhea::RunFeature::kAuxiliaryLoss);
VALID(rhea::RunFeature::kFrozenEmbeddings);
VALID(rhea::RunFeature::kCutMomentBlocks);
VALID(rhea::RunFeature::kCutQuantizedBlocks);
VALID(rhea::RunFeature::kInt8);
VALID(rhea::RunFeature::kReplay);
VALID(rhea::RunFeature::kPictures);
}
#endif

// rhea/ft/config/finetune_replica_config.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 74)
#include <rhea/ft/config/with_replicas.h>
namespace rhea {
namespace by_name { using rhea::WithReplicas; }
LINKS(static_cast<Pointer<void(TrainConfig &, const FaultToleranceConfig &, int)>>(&rhea::adapt_to_replica));
namespace by_name { using rhea::for_this_replica; }
}
#endif

#if (!defined(SECTION) || SECTION == 75)
#include <rhea/ft/finetune/finetune_replicas.h>
namespace rhea {
static_assert(sizeof(rhea::ReplicaEvaluator) > 0);
LINKS(&construct<rhea::ReplicaEvaluator, const FinetunePlan &, TrainingRun &, ReplicaMesh &, RecipeMetric>);
VALID(new rhea::ReplicaEvaluator(value<const FinetunePlan &>(), value<TrainingRun &>(), value<ReplicaMesh &>()));
LINKS(&construct<rhea::ReplicaEvaluator, const FinetuneReplicaConfig &, const Pretrained &, const FinetuneParts &, RunFolder &, ReplicaMesh &>);
LINKS(static_cast<Member<rhea::ReplicaEvaluator, void()>>(&rhea::ReplicaEvaluator::evaluate_if_due));
LINKS(static_cast<Member<rhea::ReplicaEvaluator, HeldOutEvaluator &()>>(&rhea::ReplicaEvaluator::alone));
LINKS(static_cast<Member<rhea::ReplicaEvaluator, std::map<std::string, std::string>() const>>(&rhea::ReplicaEvaluator::files));
LINKS(static_cast<Member<rhea::ReplicaEvaluator, void(const std::filesystem::path &)>>(&rhea::ReplicaEvaluator::adopt));
LINKS(static_cast<Pointer<void(RunContext &, std::unique_ptr<Replicas>, ReplicaEvaluator &)>>(&rhea::end_run));
LINKS(static_cast<Pointer<std::unique_ptr<Replicas>(const FinetuneReplicaConfig &, const Provenance &, RunContext &, ReplicaMesh &, LrSchedule &, ReplicaEvaluator &, std::function<StepTotals (std::span<const Microbatch>)>, std::function<Update (const StepTotals &)>)>>(&rhea::build_replicas));
}
#endif

// rhea/ft/replicas/local_weights.h: as in 51d3e38b

// rhea/ft/replicas/replica_steps.h: as in ead3562

#if (!defined(SECTION) || SECTION == 78)
#include <rhea/ft/replicas/replicas.h>
namespace rhea {
static_assert(sizeof(rhea::ReplicaOptions) > 0);
SAME(decltype(rhea::ReplicaOptions::lighthouse), std::string);
SAME(decltype(rhea::ReplicaOptions::name), std::string);
SAME(decltype(rhea::ReplicaOptions::settings), std::string);
SAME(decltype(rhea::ReplicaOptions::microbatches), std::int64_t);
SAME(decltype(rhea::ReplicaOptions::folder), std::filesystem::path);
SAME(decltype(rhea::ReplicaOptions::timeout), std::chrono::seconds);
SAME(decltype(rhea::ReplicaOptions::tokenizer), std::filesystem::path);
SAME(decltype(rhea::ReplicaOptions::has_own_checkpoints), bool);
VALID(rhea::ReplicaOptions{.lighthouse = value<std::string>(), .name = value<std::string>(), .settings = value<std::string>(), .microbatches = value<std::int64_t>(), .folder = value<std::filesystem::path>(), .timeout = value<std::chrono::seconds>(), .tokenizer = value<std::filesystem::path>(), .has_own_checkpoints = value<bool>()});
LINKS(static_cast<Pointer<ReplicaOptions(const FaultTolerantConfig &)>>(&rhea::replica_options));
LINKS(static_cast<Pointer<ReplicaOptions(const TrainConfig &, const FaultToleranceConfig &)>>(&rhea::replica_options));
static_assert(sizeof(rhea::StepFunctions) > 0);
SAME(decltype(rhea::StepFunctions::goes_on), std::function<bool ()>);
SAME(decltype(rhea::StepFunctions::read), std::function<std::optional<std::vector<Batch>> ()>);
SAME(decltype(rhea::StepFunctions::add_up), std::function<StepTotals (std::span<const Microbatch>)>);
SAME(decltype(rhea::StepFunctions::update), std::function<void (const StepTotals &)>);
SAME(decltype(rhea::StepFunctions::files), std::function<std::map<std::string, std::string> ()>);
SAME(decltype(rhea::StepFunctions::adopt_files), std::function<void (const std::filesystem::path &)>);
VALID(rhea::StepFunctions{.goes_on = value<std::function<bool ()>>(), .read = value<std::function<std::optional<std::vector<Batch>> ()>>(), .add_up = value<std::function<StepTotals (std::span<const Microbatch>)>>(), .update = value<std::function<void (const StepTotals &)>>(), .files = value<std::function<std::map<std::string, std::string> ()>>(), .adopt_files = value<std::function<void (const std::filesystem::path &)>>()});
static_assert(sizeof(rhea::Replicas) > 0);
LINKS(&construct<rhea::Replicas, ReplicaOptions, const World &, ReplicaMesh &, const Layout &, const TrainingState &, StepFunctions>);
LINKS(static_cast<Member<rhea::Replicas, void(const std::filesystem::path &)>>(&rhea::Replicas::watch_checkpoints));
LINKS(static_cast<Member<rhea::Replicas, void()>>(&rhea::Replicas::allow_repeating_steps));
LINKS(static_cast<Member<rhea::Replicas, bool()>>(&rhea::Replicas::begin_step));
LINKS(static_cast<Member<rhea::Replicas, bool()>>(&rhea::Replicas::begin_sharded_step));
LINKS(static_cast<Member<rhea::Replicas, std::optional<StepTotals>(std::span<const Batch>)>>(&rhea::Replicas::attempt));
LINKS(static_cast<Member<rhea::Replicas, std::vector<Batch>() const>>(&rhea::Replicas::own_batches));
LINKS(static_cast<Member<rhea::Replicas, const DataPosition &() const>>(&rhea::Replicas::step_position));
LINKS(static_cast<Member<rhea::Replicas, bool() const>>(&rhea::Replicas::saves));
LINKS(static_cast<Member<rhea::Replicas, bool() const>>(&rhea::Replicas::is_leaving));
}
#endif

// rhea/ft/torchft/manager.h: as in 51d3e38b

// rhea/ft/torchft/state.h: as in ead3562
