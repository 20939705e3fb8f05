// Deprecated: the evaluator that end_step() calls for recipes of earlier releases. compat/ defines it as a forwarder to
// HeldOutEvaluator.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace rhea {

class HeldOutEvaluator;
class Model;
struct EvaluatorConfig;
struct ExtraScores;
struct RunContext;
struct Task;

class Evaluator {
 public:
  Evaluator(EvaluatorConfig config, Task task, RunContext& run);
  Evaluator(EvaluatorConfig config, Task task, RunContext& run, ExtraScores extra);
  Evaluator(std::shared_ptr<HeldOutEvaluator> evaluator, RunContext& run);

  void score_reference(Model& base);
  void evaluate_if_due() { evaluate_if_due_(); }  // inline, so that this module does not link a higher one
  bool select_result();
  std::string compare_with(Model& base);

  [[nodiscard]] HeldOutEvaluator& held_out() const { return *evaluator_; }

 private:
  std::shared_ptr<HeldOutEvaluator> evaluator_;
  std::function<void()> evaluate_if_due_;
};

}  // namespace rhea
