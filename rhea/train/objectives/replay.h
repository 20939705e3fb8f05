// adapter.replay: a second term of the loss, which keeps a fine-tune an assistant. It is the mean of KL(start, model) over the
// response tokens of a few general chats, which change with each step.
//
// The targets are the starting model's last hidden states, computed once, so no second model is in memory. Every rank computes
// the same chats, and the step alone chooses them. The term thus has no state, and does not depend on the layout. It is in the
// gradients, but not in the logged loss.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/ops/weight.h"
#include "rhea/train/gradients.h"

#include <memory>

namespace rhea {

// In a checkpoint: the weight that adapter.replay=-1 came to.
inline constexpr const char* kReplayWeightName = "replay_weight.txt";

class Replay;

struct ReplayDecision {
  std::shared_ptr<const Replay> replay;  // null: none
  std::string line;                      // says whether the run replays, why, and how to get the opposite
};

struct ReplayPlan {
  std::vector<Batch> batches = {};  // of one row each, with the responses as labels; none if the run is known not to replay
  std::int64_t period = 1;          // in steps
  // Call it before a checkpoint is restored into the model. A collective.
  std::function<ReplayDecision(Model& base, ProcessGroup& ranks)> decide = {};
};

// A row of chats, with what the starting model makes of it.
struct EncodedChats {
  ModelInputs inputs;
  at::Tensor positions;     // [targets] int64
  at::Tensor start_hidden;  // [targets, dim]
};

class Replay {
 public:
  // The term is in the last step of each period, with `period` times the weight.
  Replay(std::span<const Batch> batches, std::int64_t period, double weight, Model& base,
         const std::function<void(double)>& on_progress);

  [[nodiscard]] double weight() const { return weight_; }
  [[nodiscard]] bool is_due(std::int64_t step) const { return (step + 1) % period_ == 0; }
  // Returns the weighted term of such a step, with gradients.
  [[nodiscard]] at::Tensor loss(Model& model, std::int64_t step) const;

 private:
  std::vector<EncodedChats> steps_;
  std::shared_ptr<const ops::TokenRows> start_rows_;  // the only part of the head that an adapter trains; null: none
  std::int64_t period_;
  double weight_;
};

// A term that every rank computes in full. Empty: none.
using Regularizer = std::function<at::Tensor(Model&)>;

// Does what compute_gradients() does, and adds the regularizer's gradients. That needs a layout without a pipeline.
StepLosses compute_regularized_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                                         MixedPrecision& precision, const Objective& objective, const Regularizer& regularizer);

// Returns the objective whose items are the target tokens. `loss` must outlive it.
Objective objective_of(const LossFunction& loss);

}  // namespace rhea
