// A recipe's own held-out metric, by which its runs are compared and their best weights selected.
//
//   const RecipeMetric brevity = example_metric("length", /*higher_is_better=*/false,
//                                               [](const Outcome& outcome) { return outcome.generated.size(); });
#pragma once

#include "rhea/eval/scores/run_task.h"

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// The arguments of run_task(), except for the model.
struct Scoring {
  const Tokenizer& tokenizer;
  const Task& task;
  ProcessGroup& ranks;
  RunTaskOptions options;

  [[nodiscard]] std::optional<std::vector<Outcome>> run(Model& model) const {
    return run_task(model, tokenizer, task, ranks, options);
  }
};

struct RecipeMetric {
  std::string name = {};  // empty: the recipe has none, and the task's metrics select
  bool higher_is_better = true;
  std::string tie_break = {};  // a further score of the same direction; empty: the loss
  // Identifies the metric: the config keys that its scores depend on. If one changes, a resumed run scores its weights again.
  std::vector<std::string> keys = {};
  // False: the scores can change without any key, as those of a program do, so a resumed run verifies them.
  bool is_fixed_by_keys = false;
  bool keeps_prompts = false;  // as in Task

  // Runs the task and adds the score `name` to each outcome. A collective; returns nothing if a signal came. Empty: only runs it.
  std::function<std::optional<std::vector<Outcome>>(Model&, Scoring)> score = {};
  // Adds scores that are relative to the outcomes of the starting model. Empty: there are none.
  std::function<void(std::span<Outcome>, std::span<const Outcome> base)> compare = {};
};

// Returns the metric that is the mean of a function of each example's outcome.
RecipeMetric example_metric(const std::string& name, bool higher_is_better, const std::function<double(const Outcome&)>& score);

}  // namespace rhea
