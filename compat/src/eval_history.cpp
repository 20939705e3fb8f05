#include "rhea/train/evaluation/eval_history.h"

#include "rhea/finetune/selection/model_selection.h"

namespace rhea {
namespace {

SelectionRule rule_for(const std::string& metric, const EvalEntry& entry) {
  SelectionRule rule{.metric = {.name = metric, .higher_is_better = metric != "loss" && metric != "kl"}};
  if (entry.values.contains("reward_margin")) {
    rule.tie_break = {.name = "reward_margin", .higher_is_better = true};
  }
  return rule;
}

std::vector<EvalEntry> in_order(const std::map<std::int64_t, EvalEntry>& entries) {
  std::vector<EvalEntry> history;
  for (const auto& [step, entry] : entries) {
    history.push_back(entry);
  }
  return history;
}

}  // namespace

bool EvalEntry::is_better_than(const EvalEntry& other, const std::string& metric) const {
  return is_better(*this, other, rule_for(metric, *this));
}

EvalEntry make_eval_entry(std::int64_t step, const std::string& examples, std::span<const Metric> metrics) {
  return make_eval_entry(step, ScorerId{.examples = examples, .scorer = ""}, metrics);
}

EvalHistory::EvalHistory(std::filesystem::path path, std::int64_t step, const std::string& examples, bool writes)
    : path_(std::move(path)), writes_(writes) {
  for (const EvalEntry& entry : read_eval_entries(path_)) {
    if (step > 0 && entry.step <= step && entry.examples == examples) {
      entries_.insert_or_assign(entry.step, entry);
    }
  }
}

void EvalHistory::add(const EvalEntry& entry) {
  entries_.insert_or_assign(entry.step, entry);
  if (writes_) {
    write_eval_entries(path_, in_order(entries_));
  }
}

std::int64_t EvalHistory::evaluations_since_best(const std::string& metric, std::int64_t freq) const {
  if (entries_.empty()) {
    return 0;
  }
  const EvalEntry& last = entries_.rbegin()->second;
  return rhea::evaluations_since_best(in_order(entries_), last.examples, rule_for(metric, last), freq);
}

}  // namespace rhea
