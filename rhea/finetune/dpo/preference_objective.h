// The preference losses as an Objective whose items are pairs. The .cpp file has the formulas, which are TRL's.
//
// Its metrics are the fraction of pairs whose chosen reward is the larger one, the reward margin, and both rewards.
#pragma once

#include "rhea/config/recipes/dpo_config.h"
#include "rhea/finetune/dpo/logprob_cache.h"
#include "rhea/finetune/selection/recipe_metric.h"
#include "rhea/train/objectives/objective.h"

#include <span>

namespace rhea {

class DataLoader;

// Returns the objective of the step with these microbatches. A collective of the layout's ranks: a cross entropy in the loss is
// a mean over the tokens of the whole step. `reference` must outlive the objective.
Objective preference_objective(const PreferenceLossConfig& config, const LogprobTable& reference,
                               std::span<const Microbatch> microbatches, ProcessGroup& ranks);

// Returns the objective of a validation set, which may be null.
Objective preference_objective(const PreferenceLossConfig& config, const LogprobTable& reference, DataLoader* validation,
                               ProcessGroup& ranks);

// Returns the held-out metric reward_accuracy: how often the chosen response has gained more than the rejected one since the
// starting model.
RecipeMetric reward_accuracy_metric();

}  // namespace rhea
