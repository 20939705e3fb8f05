#include "rhea/ft/config/finetune_replica_config.h"

#include "rhea/config/key_table.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"

namespace rhea {

void FinetuneReplicaConfig::declare(KeyTable& keys) {
  FinetuneConfig::declare(keys);
  fault_tolerance.declare(keys);
}

void FinetuneReplicaConfig::check_recipe() const {
  FinetuneConfig::check_recipe();
  check_replica(fault_tolerance, optimizer, "finetune");
  if (!job.recipe.empty() && job.recipe != "finetune") {
    fail_usage("job.recipe = {}: of the fine-tuning recipes, only finetune has a fault-tolerant form", job.recipe);
  }
  check_rules(RunFeatures(*this), "finetune_fault_tolerant", replica_rules());
}

FinetuneReplicaConfig for_this_replica(FinetuneReplicaConfig config, int ranks) {
  if (ranks > 1) {
    fail_usage("a replica of finetune_fault_tolerant has one process, not {}: start a replica for each instead", ranks);
  }
  if (config.training.global_batch_size < 0) {
    config.training.global_batch_size = config.training.local_batch_size * config.fault_tolerance.group_size;
  }
  return config;
}

std::string shared_settings(const FinetuneReplicaConfig& config) {
  std::string text = learning_settings(config);
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    if ((key.section == "eval" || key.section == "validation") && key.saved == Saved::kAsIs) {
      text += fmt::format("{} = {}\n", key.full_name(), to_toml(key.field));
    }
  }
  return text;
}

}  // namespace rhea
