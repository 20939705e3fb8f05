#include "rhea/finetune/selection/recipe_metric.h"

namespace rhea {

RecipeMetric example_metric(const std::string& name, bool higher_is_better, const std::function<double(const Outcome&)>& score) {
  RecipeMetric metric{.name = name, .higher_is_better = higher_is_better};
  metric.score = [name, score](Model& model, const Scoring& scoring) {
    auto outcomes = scoring.run(model);
    if (outcomes) {
      for (Outcome& outcome : *outcomes) {
        outcome.scores[name] = score(outcome);
      }
    }
    return outcomes;
  };
  return metric;
}

}  // namespace rhea
