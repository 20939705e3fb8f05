#include "rhea/eval/verdict/subset.h"

#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/response_checks.h"

namespace rhea {
namespace {

template <class Items>
auto unmarked_items(const Items& items, const ExampleMarks& marks) {
  std::vector<typename Items::value_type> kept;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (!marks[i]) {
      kept.push_back(items[i]);
    }
  }
  return kept;
}

ModelResults scores_without(const ModelResults& all, const ExampleMarks& marks, const Scoreboard& subset) {
  ModelResults model{.name = all.name, .outcomes = unmarked_items(all.outcomes, marks)};
  const std::vector<Metric> metrics = compute_metrics(subset.kind, model.outcomes);
  for (const Metric& whole : all.metrics) {
    if (const Metric* metric = find_metric(metrics, whole.name)) {
      model.metrics.emplace_back(*metric).direction = whole.direction;
    }
  }
  count_by_input(model.metrics, subset.inputs);
  return model;
}

}  // namespace

Subset::Subset(const Scoreboard& all, const ExampleMarks& left_out)
    : kind_(all.kind), inputs_(renumbered(unmarked_items(all.inputs, left_out))), table_(all.table), details_(all.details) {
  for (std::vector<Outcome>* outcomes : {&details_.nearest.outcomes, &details_.borrowed, &details_.constant}) {
    *outcomes = unmarked_items(*outcomes, left_out);
  }
  checks_.resize(all.checks.size());
  for (std::size_t i = 0; i < all.models.size(); ++i) {
    models_.push_back(scores_without(all.models[i], left_out, board()));
    if (all.checks[i] == nullptr) {
      continue;
    }
    ResponseChecks checks = check_style(kind_, models_[i].outcomes, inputs_);
    checks.baselines = all.checks[i]->baselines;
    for (Baseline& baseline : checks.baselines) {
      for (std::vector<Outcome>& draw : baseline.draws) {
        draw = unmarked_items(draw, left_out);
      }
    }
    checks_[i] = std::make_shared<const ResponseChecks>(std::move(checks));
  }
}

}  // namespace rhea
