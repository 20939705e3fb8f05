// eval/history.jsonl: the scores of each evaluation of a training run, and which of them is the best.
#pragma once

#include "rhea/eval/scores/statistics.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <span>
#include <string>

namespace rhea {

struct EvalEntry {
  std::string line;  // of JSON
  std::int64_t step = 0;
  std::string examples = {};  // a hash: scores are comparable only on the same examples
  std::map<std::string, double> values = {};

  // Compares by `metric`, and by the loss where that is equal.
  [[nodiscard]] bool is_better_than(const EvalEntry& other, const std::string& metric) const;
};

EvalEntry make_eval_entry(std::int64_t step, const std::string& examples, std::span<const Metric> metrics);
// Returns nothing for a line that is not an entry.
std::optional<EvalEntry> parse_eval_entry(const std::string& line);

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
