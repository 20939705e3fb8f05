#include "rhea/eval/scores/main_metric.h"

#include "rhea/eval/scores/statistics.h"
#include "rhea/eval/scores/structured_scores.h"

#include <algorithm>

namespace rhea {
namespace {

// Leaves out the references without a call, which even a model that never calls a tool matches.
double share_of_right_calls(const ModelResults& model) {
  const auto is_call = [](const Outcome& outcome) { return calls_a_tool(outcome.reference); };
  const auto is_right_call = [&is_call](const Outcome& outcome) { return outcome.correct && is_call(outcome); };
  return ratio_or_zero("right_calls", model.outcomes, is_right_call, is_call).value;
}

}  // namespace

// With a field of free text, no answer is entirely right, however good the other fields are.
std::string choose_main_metric(const Scoreboard& board) {
  const auto is_hardly_earned = [&board](const std::string& name) {
    return std::ranges::all_of(board.models, [&name](const ModelResults& model) {
      return (name == "tool_call_match" ? share_of_right_calls(model) : find_metric(model.metrics, name)->value) < 0.1;
    });
  };
  const Metric* first = response_metric(board.models.back(), board.kind);
  if (first == nullptr) {
    return {};
  }
  if (first->name == "json_match" && is_hardly_earned(first->name)) {
    return "field_recall";
  }
  if (first->name == "tool_call_match" && is_hardly_earned(first->name)) {
    return is_hardly_earned("argument_recall") ? "right_tool" : "argument_recall";
  }
  return first->name;
}

bool lead_with(std::span<ModelResults> models, TaskKind kind, const std::string& name) {
  for (ModelResults& model : models) {
    const Metric* first = response_metric(model, kind);
    if (first == nullptr || find_metric(model.metrics, name) == nullptr) {
      return false;
    }
    std::stable_partition(model.metrics.begin() + (first - model.metrics.data()), model.metrics.end(),
                          [&name](const Metric& metric) { return metric.name == name; });
  }
  return true;
}

}  // namespace rhea
