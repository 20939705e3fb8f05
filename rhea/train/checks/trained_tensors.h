// Gradients are cleared, reduced and saved for the model's parameters. An optimizer may have been given other tensors too.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

namespace rhea {

struct NamedTensor;
struct TrainingState;

// Throws UsageError for such a tensor unless it is registered state, which checkpoints hold. Also if `is_unreduced`: other
// processes train too, and nothing would notice that its values drift apart.
void require_saved_tensors(const TrainingState& state, bool is_unreduced);

// Warns of a parameter that has a gradient but is not in the run's optimizer, and throws UsageError once something else has
// updated it. `versions` keeps what earlier calls have seen.
void require_one_optimizer(const TrainingState& state, std::map<std::string, std::int64_t>& versions);

// Throws UsageError once one of these parameters has changed that is neither the model's, nor frozen, nor registered state.
// `versions` keeps what earlier calls have seen.
void require_one_module(const TrainingState& state, std::span<const NamedTensor> parameters,
                        std::map<const void*, std::int64_t>& versions);

// Throws UsageError if the optimizer would train a router's balancing bias by its gradient's size.
void require_balancing_rule(const TrainingState& state);

void clear_outside_gradients(const TrainingState& state);

}  // namespace rhea
