// A step whose gradients were all-reduced, but whose vote failed on this replica. Another replica may have got all votes and
// committed it, so the next quorum must commit the same gradients instead of those of its retry.
//
// A replica commits only if the whole quorum has the gradients, and two majorities share a member. As in Paxos, the latest
// quorum's gradients win if replicas hold different ones.
#pragma once

#include "rhea/train/step.h"

#include <cstdint>
#include <vector>

namespace rhea {

class UndecidedStep {
 public:
  // Copies the model's gradients to host memory. Does nothing for a step that makes no update.
  void keep(std::int64_t step, const Model& model, const StepTotals& totals);
  void forget();

  // Finds out whether a member of a new quorum holds this step. A replica that heals passes -1. A collective.
  void poll(ProcessGroup& quorum, std::int64_t step, std::int64_t place);

  // If one does, replaces the retry's gradients and totals with that member's. A collective of the ranks with the same shard.
  void adopt(ProcessGroup& replicas, const Model& model, StepTotals& totals) const;

 private:
  static constexpr std::int64_t kNone = -1;

  std::int64_t ballot_ = 0;  // grows with each quorum, also through a restart of the lighthouse
  bool is_offered_ = false;
  bool is_holder_ = false;
  std::int64_t kept_ballot_ = kNone;
  std::int64_t kept_step_ = kNone;
  at::Tensor totals_;
  std::vector<at::Tensor> gradients_;
};

}  // namespace rhea
