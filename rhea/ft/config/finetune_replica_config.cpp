#include "rhea/ft/config/finetune_replica_config.h"

#include "rhea/core/error.h"
#include "rhea/ft/config/replica_settings.h"

namespace rhea {

void FinetuneReplicaConfig::check_recipe() const {
  FinetuneConfig::check_recipe();
  if (!job.recipe.empty() && job.recipe != "finetune") {
    fail_usage("job.recipe = {0}, but this is the finetune_fault_tolerant recipe: use rhea run {0}_fault_tolerant", job.recipe);
  }
  check_for_replicas(*this, fault_tolerance);
}

}  // namespace rhea
