// A run that is planned but not started, by `rhea validate` or `rhea data inspect`. It has one process, writes nothing but the
// token cache, and downloads no safetensors.
#pragma once

#include "rhea/train/plan/plan.h"

namespace rhea {

struct DryRun {
  int ranks = 1;
  bool reads_data = true;  // false: the plan has no tokenizer and no dataset
  RunFolder::Access access = RunFolder::Access::kRead;
};

// Throws what a run would throw when it restores its place in the data, or finds itself finished with other settings.
void check_resume(const TrainingPlan& plan, const DataLoaders& loaders);

}  // namespace rhea
