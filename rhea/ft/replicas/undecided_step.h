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

class ReplicaMesh;

class UndecidedStep {
 public:
  // Sets the step that the new quorum has committed last. A replica that heals is behind it.
  void set_quorum_step(std::int64_t step) { quorum_step_ = step; }

  // How an attempt ends. keep() copies the model's gradients to host memory, unless they are not finite.
  void commit();
  void reject() { rejected_ballot_ = ballot_; }  // for a checksum mismatch
  void keep(const Model& model, const StepTotals& totals);

  // Finds out whether a member of a new quorum has kept its next step. A collective.
  void poll(ProcessGroup& quorum, std::int64_t place);
  [[nodiscard]] bool is_offered() const { return is_offered_; }

  // Replaces the retry's gradients and totals with the offered ones. A collective.
  void adopt(ReplicaMesh& mesh, const Model& model, StepTotals& totals) const;

 private:
  static constexpr std::int64_t kNone = -1;

  struct Attempt {
    std::int64_t ballot = kNone;
    std::int64_t after_step = kNone;
    at::Tensor totals = {};
    std::vector<at::Tensor> gradients = {};
  };

  std::int64_t quorum_step_ = 0;
  std::int64_t ballot_ = 0;  // grows with each quorum and each commit, also through a restart of the lighthouse
  std::int64_t rejected_ballot_ = kNone;
  bool is_offered_ = false;
  bool is_holder_ = false;
  Attempt kept_;
};

}  // namespace rhea
