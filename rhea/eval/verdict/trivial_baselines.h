// What can be scored without understanding the task.
#pragma once

#include "rhea/eval/verdict/scoreboard.h"

namespace rhea {

enum class TrivialKind : std::uint8_t { kMajority, kConstant, kChance, kNearest, kEcho, kForm };

struct TrivialBaseline {
  TrivialKind kind = TrivialKind::kForm;
  Metric metric = {};
  const Metric* own = nullptr;     // the same metric of the model
  Trend trend = Trend::kUntested;  // from this baseline to the model
  // A model must clearly beat a baseline that ignores the input. Copying the nearest example solves some tasks, so a model
  // must only not be clearly worse than that.
  bool is_passed = false;

  [[nodiscard]] std::string_view name() const;
  // Returns by how much the model is ahead.
  [[nodiscard]] double margin() const;
};

// Returns those that apply to the model, with those of its main score first. `has_gain`: that is better than its baseline's.
std::vector<TrivialBaseline> trivial_baselines(const Scoreboard& board, std::size_t model, bool has_gain);

}  // namespace rhea
