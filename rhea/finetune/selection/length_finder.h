// Finds the length of a run by the rule of length_search.h, and tells when its held-out loss is due and what that costs.
#pragma once

#include "rhea/finetune/selection/held_out_scorer.h"

namespace rhea {

// Returns the steps of a new run with eval.find_length whose held-out examples are too few to decide; nothing for other runs.
std::optional<std::int64_t> steps_without_search(const FinetuneConfig& config, const DataLoader& training,
                                                 const DataLoader* validation);

class LengthFinder {
 public:
  explicit LengthFinder(HeldOutScorer& scorer);

  // Tells whether the run has eval.find_length, and held-out examples that can decide.
  [[nodiscard]] bool searches() const { return search_.has_value(); }
  [[nodiscard]] bool is_check_due() const;
  [[nodiscard]] bool is_probe_due(std::span<const EvalEntry> history) const;
  // Sets Progress::found_last_step if this step's check calls for the decay, or shows the task learned. A collective.
  void update_length(std::span<const EvalEntry> history);
  [[nodiscard]] ScoringCost expected_scoring() const;

  // For a run of fixed length with eval.keep_best but without eval.freq.
  [[nodiscard]] bool checks_epochs() const { return check_interval_ > 0; }
  [[nodiscard]] bool is_epoch_check_due() const;

 private:
  void plan_epoch_checks();
  [[nodiscard]] bool can_end_run(const EvalEntry& check) const;
  bool has_learned_task(const EvalEntry& check);
  void begin_length_search();
  void fall_back_on_fixed_length(const std::string& reason);

  HeldOutScorer* scorer_;
  const TrainConfig* training_;
  FinetuneParts parts_;
  std::optional<LengthSearch> search_;
  std::int64_t check_interval_ = 0;  // in steps
};

}  // namespace rhea
