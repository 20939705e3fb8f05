// All that a step's `compute` has left behind, as a replica that computes sends it to one that heals. Tensors go by name, because
// the receiver's own state is older, and may train other parameters.
#pragma once

#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/optim/named_tensor.h"
#include "rhea/train/step.h"
#include "rhea/train/training_state.h"

#include <set>
#include <string>

namespace rhea {

struct RelayedStep {
  StepTotals totals = {};
  std::set<std::string> trained = {};  // the parameters that are not frozen
  TensorMap gradients = {};
  TensorMap written = {};  // see ComputeWrites

  [[nodiscard]] double bytes() const;
};

// The step shares the model's gradients.
RelayedStep describe_step(const Model& model, const StepTotals& totals, TensorMap written);

// Between ranks with the same shards. After a deferred error of the group, what is received means nothing.
void send_step(const RelayedStep& step, CrossReplicaGroup& quorum, int to);
RelayedStep receive_step(const TrainingState& state, CrossReplicaGroup& quorum, int from);

// Leaves the state as `compute` has left the sender's.
void apply_step(const RelayedStep& step, const TrainingState& state);

// Both leave the other parameters without a gradient.
TensorMap take_gradients(const Model& model);
void put_gradients(const Model& model, const TensorMap& gradients);

}  // namespace rhea
