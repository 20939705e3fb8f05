// The configuration of the finetune_fault_tolerant recipe: that of finetune, and who trains together.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/ft/config/with_replicas.h"

namespace rhea {

struct FinetuneReplicaConfig : SftConfig {
  FaultToleranceConfig fault_tolerance;

  void declare(KeyTable& keys) override;
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<FinetuneReplicaConfig>(); }
  void check_recipe() const override;
};

// Returns the config with a microbatch for each replica in a step, unless training.global_batch_size is set. Throws UsageError
// for several ranks.
FinetuneReplicaConfig for_this_replica(FinetuneReplicaConfig config, int ranks);

}  // namespace rhea
