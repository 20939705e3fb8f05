// Shows what a run that starts from another has forgotten of that one's task.
#pragma once

#include "rhea/finetune/finetune_parts.h"

#include <string>

namespace rhea {

class Model;
struct FinetuneConfig;
struct Pretrained;

// Scores both models on those of the parent's held-out examples that neither was trained on, and writes eval/parent/. Returns the
// line to print; none if they are not at hand, or are the run's own. Runs on one rank, after the results are saved.
std::string score_parent_examples(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                                  Model& untuned, Model& tuned);

}  // namespace rhea
