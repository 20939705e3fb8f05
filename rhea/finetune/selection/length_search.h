// The rule of eval.find_length: when the held-out examples are checked, and when they call for the decay. It reads only steps,
// token counts and scores, so a run decides alike after a resume, on any machine and in any layout.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/selection/model_selection.h"

#include <cstdint>
#include <span>

namespace rhea {

// Fewer held-out examples cannot tell two checks apart.
inline constexpr std::int64_t kFewestDecidingExamples = 10;

// Ranks weights by their loss, or by their reference_probability once the model often gets a whole answer right. From then on a
// few confident mistakes raise the loss while the answers still improve.
SelectionRule length_search_rule();

struct LengthSearch {
  std::int64_t epoch_steps = 1;
  std::int64_t check_tokens = 0;  // of one pass over the held-out examples
  std::int64_t step_tokens = 1;
  std::int64_t warmup_steps = 0;
  double decay_ratio = 0;  // below 1

  // Returns the first step after `step` at which the held-out examples are checked.
  [[nodiscard]] std::int64_t next_check(std::int64_t step) const;
  [[nodiscard]] bool is_check(std::int64_t step) const { return step > 0 && next_check(step - 1) == step; }

  // Tells whether the check of this step has gained too little on the earlier ones.
  [[nodiscard]] bool is_plateau(std::span<const EvalEntry> history, std::int64_t step) const;

  // Returns the last step of a run that has reached its plateau at `step`. It sees every example at least once.
  [[nodiscard]] std::int64_t last_step(std::int64_t step) const;
};

// The rest is what the search does not conclude from fewer than eval.reliable_examples.

// Tells whether most tokens or many answers are right, so that the few wrong ones decide the scores.
bool has_noisy_scores(const EvalEntry& entry);

// Tells whether the last weights are often right, and behind the best by less than a standard error on so many examples. They
// have had the decay, so they are then likelier to be the better ones.
bool is_within_noise_of_best(const EvalEntry& last, const EvalEntry& best, std::int64_t examples);

// Tells whether greedy decoding must give every reference, and their mean probability is at least this high.
bool are_learned(std::span<const Outcome> outcomes, double probability);

}  // namespace rhea
