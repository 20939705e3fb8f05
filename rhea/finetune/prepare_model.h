// Takes a pretrained model from shapes on the meta device to trainable weights.
#pragma once

#include "rhea/train/run/prepare_model.h"

namespace rhea {

struct FinetuneConfig;

// Throws UsageError if the model's adapter cannot be trained under the config's parallelism.
void check_adapter_layout(const Model& model, const FinetuneConfig& config);

}  // namespace rhea
