// The last step of a fine-tune.
#pragma once

#include "rhea/finetune/selection/held_out_evaluator.h"

namespace rhea {

// Writes adapter/ or model/ from the model's fp32 master weights, prints responses before and after training, and writes the
// evaluator's comparison with the base. Does nothing if the run was interrupted. A collective. With result.merged_model, the
// model's adapter is merged afterwards.
void write_results(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts, HeldOutEvaluator& evaluator);

// Writes the model alone. `best_step` is that of its weights in best/, or 0 for those of the last checkpoint.
void write_unscored_results(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                            std::int64_t best_step);

}  // namespace rhea
