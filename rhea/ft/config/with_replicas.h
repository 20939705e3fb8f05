// Adds [fault_tolerance] to the config of any recipe: WithReplicas<DpoConfig>, or WithReplicas<MyConfig>.
#pragma once

#include "rhea/ft/config/fault_tolerant_config.h"

namespace rhea {

template <class Base>
struct WithReplicas : Base {
  FaultToleranceConfig fault_tolerance;

  void declare(KeyTable& keys) override {
    Base::declare(keys);
    fault_tolerance.declare(keys);
  }
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<WithReplicas>(); }
};

// Makes it the config of this replica, which has so many ranks. Unless training.global_batch_size is set, a step gets a
// microbatch for each rank of each replica. A fine-tune's replica has one rank and a run folder of its own. Other replicas share
// the checkpoints in job.dump_folder, and log to its replica-N. Throws UsageError for settings that replicas cannot train with.
void adapt_to_replica(TrainConfig& config, const FaultToleranceConfig& replica, int ranks);

template <class Config>
Config for_this_replica(Config config, int ranks) {
  adapt_to_replica(config, config.fault_tolerance, ranks);
  return config;
}

}  // namespace rhea
