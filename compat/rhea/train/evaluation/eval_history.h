// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/finetune/selection/eval_history.h"

namespace rhea {

EvalEntry make_eval_entry(std::int64_t step, const std::string& examples, std::span<const Metric> metrics);

class EvalHistory {
 public:
  // Reads the entries up to `step` that were made on these examples. Only one rank `writes`.
  EvalHistory(std::filesystem::path path, std::int64_t step, const std::string& examples, bool writes);

  // Adds or replaces the entry of its step, and rewrites the file atomically.
  void add(const EvalEntry& entry);

  [[nodiscard]] const std::map<std::int64_t, EvalEntry>& entries() const { return entries_; }

  // Counts the evaluations at multiples of `freq` since `metric` or the loss last improved. Accuracy alone is too noisy.
  [[nodiscard]] std::int64_t evaluations_since_best(const std::string& metric, std::int64_t freq) const;

 private:
  std::filesystem::path path_;
  bool writes_;
  std::map<std::int64_t, EvalEntry> entries_;  // by step
};

}  // namespace rhea
