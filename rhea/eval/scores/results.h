// The results of several models on one task, as a table and as files. rhea/eval/README.md describes those.
#pragma once

#include "rhea/eval/scores/statistics.h"

#include <nlohmann/json_fwd.hpp>

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct ResponseChecks;
struct ResultDetails;
struct Scoreboard;

struct ModelResults {
  std::string name;
  std::vector<Outcome> outcomes;
  std::vector<Metric> metrics = {};
};

class Results {
 public:
  // The first model is the baseline of the others. Throws Error if their examples differ in number or kind.
  void add(std::string name, const Task& task, std::vector<Outcome> outcomes);

  // Puts exact_match before token_f1 in the metrics of the models so far.
  void lead_with_exact_match();

  [[nodiscard]] const ResultDetails& details() const;
  void set_details(ResultDetails details);
  [[nodiscard]] Scoreboard scoreboard() const;

  [[nodiscard]] const std::vector<ModelResults>& models() const { return models_; }

  // Returns the scores with their uncertainty, the paired differences, confusions, and what may distort them.
  [[nodiscard]] std::string table() const;

  // Compares the last model with the first: "Better than its base. Its accuracy is better: 71.0 % instead of 2.0 %". The findings
  // follow. Of several models that `rhea eval` names, it compares the best with the second.
  [[nodiscard]] std::string verdict() const;

  // Writes results.json and examples.jsonl, each atomically. step: of the training run.
  void write(const std::filesystem::path& folder, std::optional<std::int64_t> step = {}) const;

 private:
  std::shared_ptr<const ResultDetails> details_;
  TaskKind kind_ = TaskKind::kText;
  std::string dataset_;
  bool has_literal_references_ = false;
  std::vector<ModelResults> models_;
  std::vector<std::shared_ptr<const ResponseChecks>> checks_;  // of each model; null: it wrote nothing
  std::vector<std::int64_t> inputs_;                           // of each example, if they repeat
  std::shared_ptr<const TableTask> table_;                     // of the last model; null: none
};

// Returns "42.0 % (21/50) [29.4, 55.8]", with the 95 % interval, or "1.2345 ± 0.0123".
std::string metric_text(const Metric& metric);
nlohmann::ordered_json metrics_json(std::span<const Metric> metrics);

}  // namespace rhea
