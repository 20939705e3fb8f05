#if (!defined(SECTION) || SECTION == 64)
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
}
#endif

// rhea/ft/config/finetune_replica_config.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 66)
#include <rhea/ft/finetune/finetune_replicas.h>
namespace rhea {
static_assert(sizeof(rhea::ReplicaEvaluator) > 0);
LINKS(&construct<rhea::ReplicaEvaluator, const FinetuneReplicaConfig &, const Pretrained &, const FinetuneParts &, RunFolder &, ReplicaMesh &>);
LINKS(static_cast<Member<rhea::ReplicaEvaluator, void()>>(&rhea::ReplicaEvaluator::evaluate_if_due));
LINKS(static_cast<Member<rhea::ReplicaEvaluator, HeldOutEvaluator &()>>(&rhea::ReplicaEvaluator::alone));
LINKS(static_cast<Member<rhea::ReplicaEvaluator, std::map<std::string, std::string>() const>>(&rhea::ReplicaEvaluator::files));
LINKS(static_cast<Member<rhea::ReplicaEvaluator, void(const std::filesystem::path &)>>(&rhea::ReplicaEvaluator::adopt));
LINKS(static_cast<Pointer<std::unique_ptr<Replicas>(const FinetuneReplicaConfig &, const Provenance &, RunContext &, ReplicaMesh &, LrSchedule &, ReplicaEvaluator &, std::function<StepTotals (std::span<const Microbatch>)>, std::function<Update (const StepTotals &)>)>>(&rhea::build_replicas));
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

#if (!defined(SECTION) || SECTION == 67)
#include <rhea/ft/replicas/local_weights.h>
namespace rhea {
static_assert(sizeof(rhea::LocalWeights) > 0);
LINKS(&construct<rhea::LocalWeights, const Model &, const DilocoConfig &>);
LINKS(static_cast<Member<rhea::LocalWeights, void(std::int64_t, const std::function<StepLosses ()> &)>>(&rhea::LocalWeights::train));
LINKS(static_cast<Member<rhea::LocalWeights, StepLosses(ProcessGroup &)>>(&rhea::LocalWeights::average_changes));
LINKS(static_cast<Member<rhea::LocalWeights, StepLosses(std::int64_t, ReplicaMesh &, const std::function<StepLosses ()> &)>>(&rhea::LocalWeights::compute_pseudo_gradients));
SAME(rhea::LocalWeights::LocalSteps, std::function<StepLosses (std::span<const Microbatch>)>);
LINKS(static_cast<Member<rhea::LocalWeights, StepLosses(std::int64_t, ReplicaMesh &, std::span<const Microbatch>, std::size_t, const rhea::LocalWeights::LocalSteps &)>>(&rhea::LocalWeights::compute_pseudo_gradients));
LINKS(static_cast<Member<rhea::LocalWeights, void()>>(&rhea::LocalWeights::update));
LINKS(static_cast<Member<rhea::LocalWeights, Optimizer &()>>(&rhea::LocalWeights::outer_optimizer));
}
#endif

// rhea/ft/replicas/replica_steps.h: as in ead3562

// rhea/ft/replicas/replicas.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 70)
#include <rhea/ft/torchft/manager.h>
namespace rhea {
static_assert(sizeof(rhea::TorchftOptions) > 0);
SAME(decltype(rhea::TorchftOptions::lighthouse), std::string);
SAME(decltype(rhea::TorchftOptions::name), std::string);
SAME(decltype(rhea::TorchftOptions::folder), std::filesystem::path);
SAME(decltype(rhea::TorchftOptions::timeout), std::chrono::seconds);
VALID(rhea::TorchftOptions{.lighthouse = value<std::string>(), .name = value<std::string>(), .folder = value<std::filesystem::path>(), .timeout = value<std::chrono::seconds>()});
LINKS(static_cast<Pointer<TorchftOptions(const FaultTolerantConfig &)>>(&rhea::torchft_options));
static_assert(sizeof(rhea::StateFunctions) > 0);
SAME(decltype(rhea::StateFunctions::save), std::function<void (const std::filesystem::path &, const TorchftProgress &)>);
SAME(decltype(rhea::StateFunctions::load), std::function<TorchftProgress (const std::filesystem::path &)>);
VALID(rhea::StateFunctions{.save = value<std::function<void (const std::filesystem::path &, const TorchftProgress &)>>(), .load = value<std::function<TorchftProgress (const std::filesystem::path &)>>()});
static_assert(sizeof(rhea::TorchftManager) > 0);
LINKS(&construct<rhea::TorchftManager, TorchftOptions, StateFunctions, std::int64_t>);
LINKS(static_cast<Member<rhea::TorchftManager, void(const RunContext &)>>(&rhea::TorchftManager::compare_with_peers));
LINKS(static_cast<Member<rhea::TorchftManager, bool()>>(&rhea::TorchftManager::begin_step));
LINKS(static_cast<Member<rhea::TorchftManager, void(const at::Tensor &)>>(&rhea::TorchftManager::average_gradient));
LINKS(static_cast<Member<rhea::TorchftManager, bool()>>(&rhea::TorchftManager::should_commit));
LINKS(static_cast<Pointer<StateFunctions(RunContext &)>>(&rhea::torchft_state_functions));
}
#endif

// rhea/ft/torchft/state.h: as in ead3562
