// Recognizes a run on rows that say nothing about each other, such as a file of facts. Its held-out scores cannot improve, and
// holding rows out only removes facts.
#pragma once

#include "rhea/eval/scores/run_task.h"

#include <span>

namespace rhea {

struct FinalLosses {
  double training = 0;
  double held_out = 0;
  double held_out_of_base = 0;

  // Tells whether the model reproduces its rows, and has gained next to nothing on the others.
  [[nodiscard]] bool show_memorization() const;
};

// Returns sentences that say so, and name the held-out rows.
std::vector<std::string> advice_on_facts(std::span<const Outcome> held_out);

}  // namespace rhea
