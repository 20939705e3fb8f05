// What a recipe's `compute` writes to the run's tensors, as SAM does to the weights. A failed attempt must leave no trace of it,
// and a replica that heals must get it.
//
// Writes show in the tensors' version counters, or in their checksums if they went through data(). Tensors are copied beforehand
// only if earlier attempts make a write likely, so a recipe that writes none pays for a copy only in its first step.
#pragma once

#include "rhea/optim/named_tensor.h"
#include "rhea/train/training_state.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace rhea {

// Returns the weights, the optimizer's state and the registered state, by name.
TensorMap tensors_of_run(const TrainingState& state);

// Returns the registered tensors that all replicas must have alike. A number may be a replica's own measurement.
std::vector<at::Tensor> shared_recipe_state(const TrainingState& state);

class ComputeWrites {
 public:
  explicit ComputeWrites(const TrainingState& state) : state_(&state) {}

  void begin();  // an attempt
  [[nodiscard]] TensorMap written() const;
  // Throws Error if a tensor has no copy, because this attempt was the first to write it.
  void roll_back() const;
  void end(bool is_committed);

 private:
  struct Before {
    c10::weak_intrusive_ptr<c10::StorageImpl> storage;
    std::int64_t version = 0;
    at::Tensor checksum = {};
    at::Tensor copy = {};  // in host memory
  };

  [[nodiscard]] bool needs_copy(const std::string& name) const;

  const TrainingState* state_;
  std::map<std::string, Before> before_;
  std::set<std::string> written_earlier_;
  // Which parameters have a gradient may change from step to step, so one that was moved or stepped stands for all.
  bool moves_weights_ = false;
  bool steps_optimizer_ = false;
  bool has_committed_ = false;  // an attempt that fails may end before its writes
};

}  // namespace rhea
