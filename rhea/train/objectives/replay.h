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

struct ReplayPlan {
  std::vector<Batch> batches = {};  // of one row each; the labels are the responses, which end with end_token
  std::int64_t end_token = 0;
  double weight = 0;
  bool is_undecided = false;  // the starting model has yet to show that it is an assistant, and that the data are narrow
  std::vector<Batch> data_prompts = {};  // a sample for that, with a label after each prompt
};

// A row of chats, with what the starting model makes of it.
struct EncodedChats {
  ModelInputs inputs;
  at::Tensor positions;     // [targets] int64
  at::Tensor start_hidden;  // [targets, dim]
};

class Replay {
 public:
  Replay(const ReplayPlan& plan, Model& start);

  // Returns the weighted term of this step, with gradients.
  [[nodiscard]] at::Tensor loss(Model& model, std::int64_t step) const;
  // Returns the variance of the starting model's directions at the ends of the general prompts.
  [[nodiscard]] double prompt_variance() const;

 private:
  std::vector<EncodedChats> steps_;
  std::shared_ptr<const ops::TokenRows> start_rows_;  // the only part of the head that an adapter trains; null: none
  double weight_;
};

// Call it before a checkpoint is restored into the model. Returns null if `plan` is null, or does not apply. A collective.
std::shared_ptr<const Replay> build_replay(const ReplayPlan* plan, Model& start, ProcessGroup& ranks);

// A term that every rank computes in full. Empty: none.
using Regularizer = std::function<at::Tensor(Model&)>;

// Does what compute_gradients() does, and adds the regularizer's gradients. That needs a layout without a pipeline.
StepLosses compute_regularized_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                                         MixedPrecision& precision, const Objective& objective, const Regularizer& regularizer);

// Returns the objective whose items are the target tokens. `loss` must outlive it.
Objective objective_of(const LossFunction& loss);

}  // namespace rhea
