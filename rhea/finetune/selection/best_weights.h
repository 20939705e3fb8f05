// A run's history of scores, and its best weights in best/. model_selection.h decides; this class reads, scores and writes.
#pragma once

#include "rhea/finetune/selection/held_out_scorer.h"

namespace rhea {

// All non-const member functions are collectives.
class BestWeights {
 public:
  BestWeights(HeldOutScorer& scorer, bool searches_length, bool checks_epochs);

  // Tells whether the weights compete by the probabilities of the references, which takes no generation.
  [[nodiscard]] bool ranks_as_search() const { return ranks_as_search_; }

  // Takes up what a run that resumes has on disk. The model is as before afterwards. Returns false if a signal came.
  bool resume();
  // Logs the scores of the weights in the model, adds them to the history, and saves the weights if they are the best to keep.
  void record(const ScoredWeights& evaluation);
  void add_to_history(const EvalEntry& entry);
  // Loads the best weights. Returns false if the model has them already, if none are kept, or if the recipe has chosen others.
  bool restore();
  // Saves the model as the selected weights, unless it is on disk as such.
  void keep_model();

  [[nodiscard]] const std::vector<EvalEntry>& history() const { return history_; }
  [[nodiscard]] bool is_out_of_patience() const;
  // Tells whether the restored checkpoint was trained on different data, so that its weights do not compete.
  [[nodiscard]] bool starts_new_data() const;
  // Returns the step in best/ that the model has; 0: it has the weights of the run's last checkpoint.
  [[nodiscard]] std::int64_t selected_step() const { return selected_step_; }

 private:
  [[nodiscard]] SelectionRule rule() const;
  [[nodiscard]] EvalEntry entry_of(const ScoredWeights& evaluation) const;
  [[nodiscard]] bool has_best_of_search() const;
  void keep_as_best(const EvalEntry& entry);
  void load_weights(const std::filesystem::path& checkpoint);
  void warn_of_lost_best() const;
  bool has_weights_of_recipe();

  // resume_selection.cpp
  [[nodiscard]] FoundSelection find_selection() const;
  std::optional<EvalEntry> score_saved(const SavedWeights& weights);
  bool verify_scores(FoundSelection& found);
  bool score_candidates(SelectionPlan& plan, const FoundSelection& found);
  void require_copy_of_results(const SelectionPlan& plan) const;
  void adopt_history(const SelectionPlan& plan);
  void adopt_best(const SelectionPlan& plan);
  bool resume_selection();
  void set_aside(const SavedWeights& weights, const std::string& suffix) const;

  HeldOutScorer* scorer_;
  const TrainConfig* training_;
  FinetuneParts parts_;
  std::filesystem::path folder_;  // of the run
  SelectionRule task_rule_;
  bool keeps_best_ = false;
  bool ranks_as_search_ = false;  // by length_search_rule()
  std::vector<EvalEntry> history_;
  std::optional<EvalEntry> best_;                // of the weights in best/
  std::optional<std::int64_t> loaded_checksum_;  // of weights that have replaced those of the run's step
  std::int64_t selected_step_ = 0;
};

}  // namespace rhea
