#include "rhea/finetune/selection/model_selection.h"

#include "rhea/finetune/selection/reward_floor.h"

#include <algorithm>

namespace rhea {
namespace {

// Returns nothing for a tie.
std::optional<bool> wins_by(const Criterion& criterion, const EvalEntry& a, const EvalEntry& b) {
  const auto first = a.values.find(criterion.name);
  const auto second = b.values.find(criterion.name);
  if (first == a.values.end() || second == b.values.end()) {
    return first != a.values.end();
  }
  if (criterion.name == "reward" && criterion.higher_is_better) {
    return wins_by_reward(a, b);
  }
  if (first->second == second->second) {
    return std::nullopt;
  }
  return (first->second > second->second) == criterion.higher_is_better;
}

bool stays_in_history(const EvalEntry& entry, const FoundSelection& found, const ScorerId& id) {
  if (found.scores_are_stale) {
    return false;
  }
  return entry.scorer.empty() ? !found.scoring_changed : entry.scorer == id.scorer;
}

// Scores without a scorer are kept for the curves, but never decide about weights.
bool can_decide(const EvalEntry* entry, const FoundSelection& found, const ScorerId& id, const SelectionRule& rule) {
  return entry != nullptr && !found.scores_are_stale && entry->scorer == id.scorer && entry->values.contains(rule.metric.name);
}

bool is_reconsidered(const FoundSelection& found, const SelectionPlan& plan) {
  return found.settings_changed || found.scores_are_stale || !plan.earlier_history.empty();
}

// best/ has its own scores, since it may be newer than the checkpoint that the run resumes from.
void plan_best(SavedWeights weights, const FoundSelection& found, const ScorerId& id, const SelectionRule& rule,
               SelectionPlan& plan) {
  const bool has_scores = weights.scores && can_decide(&*weights.scores, found, id, rule);
  const bool is_abandoned = found.is_rolled_back && weights.step > found.step;
  if (is_abandoned || found.step == 0) {
    plan.discarded.push_back(std::move(weights));
    return;
  }
  if (!has_scores) {
    weights.scores.reset();
  }
  // A former best without scores has lost under this scorer already, unless that is new.
  if (has_scores || weights.place == SavedWeights::Place::kBest || is_reconsidered(found, plan)) {
    plan.candidates.push_back(std::move(weights));
  }
}

// Tells whether best/ holds the weights that got these scores.
bool is_kept(const EvalEntry& entry, const FoundSelection& found) {
  return std::ranges::any_of(found.weights,
                             [&](const SavedWeights& weights) { return weights.scores && weights.scores->line == entry.line; });
}

// A checkpoint competes
//   with its scores         if the history has them from this scorer,
//   after a new evaluation  if it has other scores, or is the restored one, and the settings or the scorer are new,
//   not at all              otherwise, or if best/ has the same weights.
void plan_checkpoint(SavedWeights weights, const FoundSelection& found, const ScorerId& id, const SelectionRule& rule,
                     SelectionPlan& plan) {
  const EvalEntry* evaluated = find_entry(found.history, weights.step);
  if (weights.step > found.step || (evaluated != nullptr && is_kept(*evaluated, found))) {
    return;
  }
  if (const EvalEntry* current = find_entry(plan.history, weights.step); can_decide(current, found, id, rule)) {
    weights.scores = *current;
    plan.candidates.push_back(std::move(weights));
    return;
  }
  if (is_reconsidered(found, plan) && (evaluated != nullptr || weights.step == found.step)) {
    plan.candidates.push_back(std::move(weights));
  }
}

// best/ may also hold weights that training has abandoned since.
bool is_of_this_history(const SavedWeights& candidate, const FoundSelection& found) {
  if (candidate.place == SavedWeights::Place::kCheckpoint) {
    return true;
  }
  const auto saved = std::ranges::find(found.weights, candidate.path, &SavedWeights::path);
  const EvalEntry* entry = find_entry(found.history, candidate.step);
  return candidate.step <= found.step && entry != nullptr && saved->scores && saved->scores->line == entry->line;
}

}  // namespace

bool is_better(const EvalEntry& a, const EvalEntry& b, const SelectionRule& rule) {
  const auto reaches_preferred = [&rule](const EvalEntry& entry) {
    const auto found = entry.values.find(rule.preferred);
    return found != entry.values.end() && found->second >= rule.preferred_from;
  };
  const bool is_preferred = reaches_preferred(a) || reaches_preferred(b);
  if (const auto wins = wins_by(is_preferred ? Criterion{.name = rule.preferred} : rule.metric, a, b)) {
    return *wins;
  }
  return wins_by(rule.tie_break, a, b).value_or(false);
}

void insert_entry(std::vector<EvalEntry>& history, const EvalEntry& entry) {
  std::erase_if(history, [&entry](const EvalEntry& other) { return other.step == entry.step; });
  history.insert(std::ranges::upper_bound(history, entry.step, {}, &EvalEntry::step), entry);
}

const EvalEntry* find_entry(std::span<const EvalEntry> history, std::int64_t step) {
  const auto found = std::ranges::find(history, step, &EvalEntry::step);
  return found == history.end() ? nullptr : &*found;
}

std::int64_t evaluations_since_best(std::span<const EvalEntry> history, const std::string& examples, const SelectionRule& rule,
                                    std::int64_t freq) {
  const SelectionRule by_loss{.metric = {.name = "loss", .higher_is_better = false}};
  const EvalEntry* best = nullptr;
  const EvalEntry* lowest = nullptr;
  std::int64_t since = 0;
  for (const EvalEntry& entry : history) {
    if (entry.step == 0 || entry.step % freq != 0 || entry.examples != examples) {
      continue;
    }
    ++since;
    if (best == nullptr || is_better(entry, *best, rule)) {
      best = &entry;
      since = 0;
    }
    if (lowest == nullptr || is_better(entry, *lowest, by_loss)) {
      lowest = &entry;
      since = 0;
    }
  }
  return since;
}

SelectionPlan plan_selection(const FoundSelection& found, const ScorerId& id, const SelectionRule& rule) {
  SelectionPlan plan;
  for (const EvalEntry& entry : found.history) {
    if (found.step == 0 || entry.step > found.step) {
      continue;  // training will pass that step again
    }
    if (stays_in_history(entry, found, id)) {
      insert_entry(plan.history, entry);
    } else {
      plan.earlier_history.push_back(entry);
    }
  }
  for (const SavedWeights& weights : found.weights) {
    if (weights.place != SavedWeights::Place::kCheckpoint) {
      plan_best(weights, found, id, rule, plan);
    } else {
      plan_checkpoint(weights, found, id, rule, plan);
    }
  }
  return plan;
}

void add_new_scores(SelectionPlan& plan, SavedWeights& candidate, const EvalEntry& scores, const FoundSelection& found,
                    const SelectionRule& rule) {
  candidate.scores = scores;
  candidate.is_rescored = true;
  const EvalEntry* known = find_entry(plan.history, candidate.step);
  if (is_of_this_history(candidate, found) && (known == nullptr || !known->values.contains(rule.metric.name))) {
    insert_entry(plan.history, scores);
  }
}

const SavedWeights* best_of(std::span<const SavedWeights> candidates, const SelectionRule& rule) {
  const SavedWeights* best = nullptr;
  for (const SavedWeights& candidate : candidates) {
    if (best == nullptr || is_better(candidate.scores.value(), best->scores.value(), rule)) {
      best = &candidate;
    }
  }
  return best;
}

}  // namespace rhea
