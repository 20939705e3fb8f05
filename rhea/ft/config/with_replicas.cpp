#include "rhea/ft/config/with_replicas.h"

#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/ft/config/replica_settings.h"

namespace rhea {

void check_for_replicas(const TrainConfig& config, const FaultToleranceConfig& replica) {
  reject_auto_flavor(config);
  if (config.base_model().empty()) {
    check_replica(replica, config.optimizer, "plain");
    return;
  }
  check_replica(replica, config.optimizer, config.job.recipe.empty() ? "finetune" : config.job.recipe.c_str());
  check_rules(RunFeatures(config), "fine-tuning on replicas", replica_rules());
}

void adapt_to_replica(TrainConfig& config, const FaultToleranceConfig& replica, int ranks) {
  check_for_replicas(config, replica);
  if (config.base_model().empty()) {
    share_job_folder(config, replica, ranks);
    return;
  }
  if (config.training.global_batch_size < 0) {
    config.training.global_batch_size = config.training.local_batch_size * replica.group_size * ranks;
  }
}

std::string evaluation_settings(const FinetuneConfig& config) {
  std::string text;
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    if ((key.section == "eval" || key.section == "validation") && key.saved == Saved::kAsIs) {
      text += fmt::format("{} = {}\n", key.full_name(), to_toml(key.field));
    }
  }
  return text;
}

}  // namespace rhea
