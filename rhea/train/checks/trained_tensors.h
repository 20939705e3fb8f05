// Gradients are cleared, reduced and saved for the model's parameters. An optimizer may have been given other tensors too.
#pragma once

namespace rhea {

struct TrainingState;

// Throws UsageError for such a tensor unless it is registered state, which checkpoints hold. Also if `is_unreduced`: other
// processes train too, and nothing would notice that its values drift apart.
void require_saved_tensors(const TrainingState& state, bool is_unreduced);

// Warns if a parameter with a gradient is not the optimizer's, and has no registered state. Returns true if it has warned.
bool warn_of_other_optimizers(const TrainingState& state);

void clear_outside_gradients(const TrainingState& state);

}  // namespace rhea
