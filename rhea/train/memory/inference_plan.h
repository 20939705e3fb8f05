// Whether a sharded fine-tune gathers its model for inference, which is much faster, or runs it in lockstep.
#pragma once

#include "rhea/train/memory/memory_check.h"

#include <string>

namespace rhea {

struct InferencePlan {
  bool has_shards = false;
  bool gathers_to_sample = true;  // in GRPO's steps
  bool gathers_to_evaluate = true;
};

// Decides by parallelism.inference_weights and the free memory. `base` is not yet trainable.
InferencePlan plan_inference(const FinetuneConfig& config, const Model& base, const RunPlace& place);

// Says it in a sentence, for a plan that has shards.
std::string describe_inference(const InferencePlan& plan, const FinetuneConfig& config);

}  // namespace rhea
