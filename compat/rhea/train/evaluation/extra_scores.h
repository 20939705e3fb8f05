// Deprecated header. compat/README.md names its replacement.
#pragma once

#include <functional>
#include <span>

namespace rhea {

class Model;
struct Outcome;
struct Task;

struct ExtraScores {
  Model* teacher = nullptr;  // for kl and reverse_kl; it must outlive the evaluator
  // Sets the score "reward" of each outcome. A collective, for which all ranks have all outcomes.
  std::function<void(const Task&, std::span<Outcome>)> add_rewards = {};
};

}  // namespace rhea
