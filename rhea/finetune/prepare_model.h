// Takes a pretrained model from shapes on the meta device to trainable weights.
#pragma once

#include "rhea/train/run/prepare_model.h"

namespace rhea {

struct FinetuneConfig;
struct Pretrained;
struct Provenance;

// Throws UsageError if the model's adapter cannot be trained under the config's parallelism.
void check_adapter_layout(const Model& model, const FinetuneConfig& config);

// Loads `base`, checks that training fits into memory, and adds LoRA or unfreezes all weights. `plan` is from plan_finetune().
PreparedModel prepare_model(Model& model, const FinetuneConfig& config, const World& world, const Mesh& mesh,
                            const Pretrained& base, const Provenance& plan);
// Does the same over process groups that the caller owns.
PreparedModel prepare_model(Model& model, const FinetuneConfig& config, const World& world, const ParallelGroups& groups,
                            const Pretrained& base, const Provenance& plan);

}  // namespace rhea
