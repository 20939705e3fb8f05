// Evaluation during fine-tuning: scores on the validation set, the best checkpoint, early stopping, and base against tuned.
//
//   run.evaluator = build_evaluator(config, base, run);  // end_step() and write_results() then call it
//
// Evaluating never changes the training: the weights stay bitwise identical. Under FSDP, each rank unshards the model meanwhile.
#pragma once

#include "rhea/finetune/selection/extra_scores.h"

#include <memory>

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
