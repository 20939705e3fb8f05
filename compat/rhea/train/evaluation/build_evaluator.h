// Deprecated header. compat/README.md names its replacement.
#pragma once

#include <memory>
#include "rhea/train/evaluation/extra_scores.h"

namespace rhea {

class Evaluator;  // evaluator.h
struct FinetuneConfig;
struct Pretrained;
struct RunContext;

// Returns an evaluator on the run's validation set; null without one, with eval.enable=false, or if the unsharded model would not
// fit in memory. A collective.
std::shared_ptr<Evaluator> build_evaluator(const FinetuneConfig& config, const Pretrained& base, RunContext& run,
                                           ExtraScores extra = {});

}  // namespace rhea
