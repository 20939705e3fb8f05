// The configs of DPO, distillation and GRPO on replicas, with the checks that their programs make once they know their ranks.
#pragma once

#include "rhea/config/recipes/distill_config.h"
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/recipes/grpo_config.h"
#include "rhea/ft/config/replica_settings.h"
#include "rhea/ft/config/with_replicas.h"

namespace rhea::cli {

template <class Base>
struct CheckedReplicas : WithReplicas<Base> {
  void check_recipe() const override {
    Base::check_recipe();
    check_for_replicas(*this, this->fault_tolerance);
  }
};

using DpoReplicaConfig = CheckedReplicas<DpoConfig>;
using DistillReplicaConfig = CheckedReplicas<DistillConfig>;
using GrpoReplicaConfig = CheckedReplicas<GrpoConfig>;

}  // namespace rhea::cli
