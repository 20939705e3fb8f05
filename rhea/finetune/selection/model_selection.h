// Which weights of a run are the best, and when to stop early. These are pure functions of the run's scores.
#pragma once

#include "rhea/finetune/selection/eval_history.h"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct Criterion {
  std::string name;
  bool higher_is_better = true;
};

struct SelectionRule {
  Criterion metric;
  Criterion tie_break = {.name = "loss", .higher_is_better = false};
  // A metric, higher for better, that decides instead if either entry reaches preferred_from in it; empty: none.
  std::string preferred = {};
  double preferred_from = 0;
};

// Tells whether `a` is strictly better. An entry that lacks the metric loses.
bool is_better(const EvalEntry& a, const EvalEntry& b, const SelectionRule& rule);

// Adds the entry in the order of steps, in place of any earlier one of its step.
void insert_entry(std::vector<EvalEntry>& history, const EvalEntry& entry);

// Returns null if the step was not evaluated.
const EvalEntry* find_entry(std::span<const EvalEntry> history, std::int64_t step);

// Counts the evaluations on these examples at multiples of `freq` since the metric or the loss last improved. Accuracy alone is
// too noisy.
std::int64_t evaluations_since_best(std::span<const EvalEntry> history, const std::string& examples, const SelectionRule& rule,
                                    std::int64_t freq);

// Without eval.freq, the loss is measured once at this step, to tell at the end whether it was still falling.
inline std::int64_t probe_step(std::int64_t last_step) {
  return 2 * last_step / 3;
}

// Weights on disk.
struct SavedWeights {
  enum class Place : std::uint8_t {
    kCheckpoint,
    kBest,        // best/step-N
    kFormerBest,  // best/step-N.earlier: lost under other settings, and may win again
  };
  std::int64_t step = 0;
  std::filesystem::path path = {};
  std::optional<EvalEntry> scores = {};
  Place place = Place::kCheckpoint;
  bool is_rescored = false;  // `scores` are newer than any that are saved with the weights
};

// What a run finds when it starts.
struct FoundSelection {
  std::int64_t step = 0;        // that was restored; 0: none
  bool is_rolled_back = false;  // by checkpoint.load_step
  bool settings_changed = false;
  bool scoring_changed = false;   // decides about scores that do not name their scorer
  bool scores_are_stale = false;  // the scorer has changed without any key, as a reward program can
  std::vector<EvalEntry> history = {};
  std::vector<SavedWeights> weights = {};  // those in best/ with their scores, then the checkpoints without
};

struct SelectionPlan {
  std::vector<EvalEntry> history = {};
  std::vector<EvalEntry> earlier_history = {};  // of another scorer
  std::vector<SavedWeights> candidates = {};    // for the best weights; those without scores must be evaluated first
  std::vector<SavedWeights> discarded = {};     // of best/, which never compete again
};

// Decides which scores still hold, and which saved weights compete for the best. With unchanged settings it adds no evaluation to
// the history, so a run that was killed ends as one that was not.
SelectionPlan plan_selection(const FoundSelection& found, const ScorerId& id, const SelectionRule& rule);

// Gives a candidate of the plan the scores that it lacked, and adds them to the plan's history if that needs them.
void add_new_scores(SelectionPlan& plan, SavedWeights& candidate, const EvalEntry& scores, const FoundSelection& found,
                    const SelectionRule& rule);

// Returns the best of the candidates, which all have scores, or null without any. Of equals, the first wins.
const SavedWeights* best_of(std::span<const SavedWeights> candidates, const SelectionRule& rule);

}  // namespace rhea
