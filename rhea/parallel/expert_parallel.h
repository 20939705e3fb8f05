// Expert parallelism (Lepikhin et al. 2020): each rank has some experts of every layer, and an all-to-all takes the tokens to
// them.
//
// The ranks are data-parallel ones, taken from the FSDP dimension. FSDP's other ranks shard each rank's experts further.
#pragma once

namespace rhea {

class Model;
class ProcessGroup;
struct Parameter;

// Throws UsageError if the model has no experts, or the degree does not divide their number.
void check_expert_parallel(const Model& model, int degree);

// Sets the experts' placements and their dispatch. The group lives as long as the model.
void apply_expert_parallel(Model& model, ProcessGroup& group);

// Returns whether the parameter is a stack of experts, [experts, out, in].
bool is_expert_stack(const Parameter& parameter);

}  // namespace rhea
