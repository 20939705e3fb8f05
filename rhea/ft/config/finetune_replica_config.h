// The configuration of the finetune_fault_tolerant recipe: that of finetune, and who trains together.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/ft/config/with_replicas.h"

namespace rhea {

struct FinetuneReplicaConfig : WithReplicas<SftConfig> {
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<FinetuneReplicaConfig>(); }
  void check_recipe() const override;
};

}  // namespace rhea
