// Tests a model against the baselines.
#pragma once

#include "rhea/eval/scores/baselines.h"
#include "rhea/eval/verdict/scoreboard.h"

#include <string_view>
#include <vector>

namespace rhea {

struct BaselineCheck {
  BaselineKind kind = BaselineKind::kShuffled;
  Metric metric = {};
  const Metric* own = nullptr;  // the same metric of the model
  // A model must clearly beat a baseline that ignores the input. Copying the nearest example solves some tasks, so a model
  // must only not be clearly worse than that.
  bool is_passed = false;
  bool has_commonest_answer = true;  // else the references all differ

  [[nodiscard]] std::string_view name() const;
  // Returns by how much the model is ahead.
  [[nodiscard]] double margin() const;
};

// Returns those that apply to the model, with those of its main score first. `has_gain`: that is better than the other model's.
std::vector<BaselineCheck> check_baselines(const Scoreboard& board, std::size_t model, bool has_gain);

}  // namespace rhea
