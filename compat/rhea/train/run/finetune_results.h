// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/finetune/results.h"

namespace rhea {

struct RunContext;

// Selects the weights with run.evaluator, then writes the results.
void write_results(RunContext& run, const FinetuneConfig& config, const Pretrained& base);

}  // namespace rhea
