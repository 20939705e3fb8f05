// Gradients are cleared, reduced and saved for the model's parameters. An optimizer may have been given other tensors too.
#pragma once

namespace rhea {

struct TrainingState;

// Clears the gradients of such tensors if they are registered state, which checkpoints hold. Throws UsageError for the others,
// and if `is_unreduced`: other processes train too, and nothing would notice that their values drift apart.
void clear_outside_gradients(const TrainingState& state, bool is_unreduced);

}  // namespace rhea
