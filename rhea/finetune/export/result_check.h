// Checks that a fine-tune's result computes what the trained model does.
#pragma once

#include "rhea/train/checks/model_probe.h"

namespace rhea {

struct FinetuneConfig;
struct FinetuneParts;

// Runs the trained model before its result is written. If the recipe has changed it in a way that no result can hold, it marks
// the run and throws Error. A collective.
ModelProbe probe_before_saving(const FinetuneConfig& config, const FinetuneParts& parts);

// Loads adapter/ and model/ as a command would. If one differs, it marks the results and throws Error. `saved`: what was written.
void check_written_result(const FinetuneConfig& config, const ModelProbe& probe, const Model& saved);

}  // namespace rhea
