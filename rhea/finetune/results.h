// The last step of a fine-tune.
#pragma once

namespace rhea {

struct FinetuneConfig;
struct Pretrained;
struct RunContext;

// Writes adapter/ or model/ from the fp32 master weights, and prints responses before and after training. Does nothing if the run
// was interrupted. A collective.
void write_results(RunContext& run, const FinetuneConfig& config, const Pretrained& base);

}  // namespace rhea
