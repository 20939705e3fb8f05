// Parts that the configs of all replicas share.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/ft/config/fault_tolerant_config.h"

namespace rhea {

// Throws UsageError for settings that replicas cannot train with.
void check_for_replicas(const TrainConfig& config, const FaultToleranceConfig& replica);
void reject_auto_flavor(const TrainConfig& config);  // a part of it

// Returns the settings of evaluation, which decide when a fine-tune ends and which weights it keeps.
std::string evaluation_settings(const FinetuneConfig& config);

}  // namespace rhea
