// All that a comparison has measured, and which of it judges a model.
//
// Every metric judges, also one that this file has never heard of. The exceptions are a score that rests on a guessed kind of
// column, the spelling of answers that are compared by value, and the loss where it is not what the model is judged by: with
// another objective, with columns that are declared to be right in other spellings, or with right numbers in other words. A
// judge's score replaces the word overlap.
#pragma once

#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/verdict/metric_change.h"

namespace rhea {

// A view of Results, which lasts until they change.
struct Scoreboard {
  TaskKind kind;
  std::span<const ModelResults> models;
  std::span<const std::shared_ptr<const ResponseChecks>> checks;
  std::span<const std::int64_t> inputs;
  const TableTask* table;
  const ResultDetails& details;

  // Tells whether the responses are free text, which is not wrong for differing from its reference.
  [[nodiscard]] bool is_prose() const;
  // Returns the models' metric of this name for other outcomes, if those have it.
  [[nodiscard]] std::optional<Metric> metric_of(std::span<const Outcome> outcomes, std::string_view name) const;
  // Tells whether the metric judges what a model writes.
  [[nodiscard]] bool judges_responses(const Metric& metric) const;

  // All but the main metric have their tolerance.
  [[nodiscard]] MetricChange change(std::size_t from, std::size_t to, std::size_t metric) const;
  [[nodiscard]] MetricChange main_change(std::size_t from, std::size_t to) const;
  // Returns the changes of all other measures that judge.
  [[nodiscard]] MetricChanges other_changes(std::size_t from, std::size_t to) const;
  // Returns the change that ranks two rivals.
  [[nodiscard]] MetricChange deciding_change(std::size_t from, std::size_t to) const;

  // Returns the indices of the models, from the best on.
  [[nodiscard]] std::vector<std::size_t> ranking() const;
  // A verdict compares the best of rivals with the second, or else the last model with the first.
  [[nodiscard]] std::size_t judged_model() const;
  [[nodiscard]] std::size_t other_model() const;
};

// Tells whether the metric means the same for both. One per token does not if their tokens differ.
bool is_comparable(std::string_view metric, const ModelResults& a, const ModelResults& b);

// Returns the first metric that compares generated responses with their references; null if there is none.
const Metric* response_metric(const ModelResults& model, TaskKind kind);

}  // namespace rhea
