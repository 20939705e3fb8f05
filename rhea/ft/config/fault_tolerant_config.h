// The configurations of the recipes for replica groups: that of pretrain, and who trains together.
#pragma once

#include "rhea/config/changed_settings.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/rules/rules.h"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>

namespace rhea {

struct FaultToleranceConfig {
  bool enable = true;
  std::int64_t group_size = 2;
  std::int64_t replica_id = 0;
  std::string lighthouse;
  std::int64_t sync_steps = 1;  // that a group makes alone in a step of the run; a key of DilocoConfig
  void declare(KeyTable& keys);
};

struct FaultTolerantConfig : PretrainConfig {
  FaultToleranceConfig fault_tolerance;
  void declare(KeyTable& keys) override;
  std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<FaultTolerantConfig>(); }
  virtual void check_recipe() const;  // the part of check() that differs between these recipes
};

// Of the pretrain_diloco recipe, where a step of the run is a round of steps.
struct DilocoConfig : FaultTolerantConfig {
  DilocoConfig();
  std::int64_t num_fragments = 1;
  double outer_lr = 0.7;
  double outer_momentum = 0.9;
  std::int64_t fragment_sync_delay = 0;
  bool should_quantize = false;
  void declare(KeyTable& keys) override;
  std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<DilocoConfig>(); }
  int copies_of_weights() const override;
  void check_recipe() const override;
};

// Of each rank, in a step that its group makes alone.
std::size_t microbatches_of_local_step(const DilocoConfig& config, int ranks);

// What all groups of a job must have alike, as "section.key = value" on each line: all that changes what the model learns, but no
// paths.
std::string learning_settings(const TrainConfig& config);
// Only those of the optimizer's updates: replicas of torchft may differ in their data, batches and seeds.
std::string update_settings(const TrainConfig& config);

// Throws UsageError naming the keys and numbers.
void check(const FaultTolerantConfig& config);
// The same, but dataset.path may be empty: for planning a run.
void check_plan(const FaultTolerantConfig& config);
// Returns what the fault-tolerant recipes cannot be combined with.
const FeatureRules& replica_rules();
// The part of it for any recipe whose replicas make the same updates. `plain_recipe` trains without replicas.
void check_replica(const FaultToleranceConfig& config, const OptimizerConfig& optimizer, const char* plain_recipe);

// As one of the groups runs it, which has so many ranks: it logs to job.dump_folder/replica-N, shares the checkpoints with the
// others, and a step has a microbatch for each rank of each group unless training.global_batch_size says otherwise.
void share_job_folder(TrainConfig& config, const FaultToleranceConfig& replica, int ranks);
template <class Config>
Config for_this_group(Config config, int ranks) {
  share_job_folder(config, config.fault_tolerance, ranks);
  return config;
}

// The same beside groups of torchft's, which cannot read our checkpoints: each of ours has its own. Throws UsageError for what
// torchft's groups do not do.
FaultTolerantConfig for_this_torchft_group(const FaultTolerantConfig& config, int ranks);

}  // namespace rhea
