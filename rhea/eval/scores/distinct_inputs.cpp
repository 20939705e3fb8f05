#include "rhea/eval/scores/distinct_inputs.h"

#include "rhea/core/hash.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/metrics/clusters.h"

#include <fmt/ranges.h>

namespace rhea {

std::vector<std::int64_t> renumbered(std::vector<std::int64_t> inputs) {
  std::map<std::int64_t, std::int64_t> numbers;
  for (std::int64_t& input : inputs) {
    input = numbers.try_emplace(input, std::ssize(numbers)).first->second;
  }
  return inputs;
}

std::vector<std::int64_t> number_inputs(const Task& task) {
  std::vector<std::int64_t> inputs;
  const bool goes_by_prompt = task.table != nullptr || task.kind == TaskKind::kPreference;
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    const std::string input = fmt::format("{} {}", example.prompt, goes_by_prompt ? "" : example.reference);
    inputs.push_back(static_cast<std::int64_t>(xxh64(input)));
  }
  return renumbered(std::move(inputs));
}

std::vector<std::int64_t> repeated_inputs(const Task& task) {
  const bool has_inputs = has_responses(task) || task.kind == TaskKind::kPreference;
  if (!has_inputs || !task.example || task.size == 0) {
    return {};
  }
  std::vector<std::int64_t> inputs = number_inputs(task);
  const std::vector<bool> is_continued = find_continued_examples(task);
  for (std::int64_t i = task.size - 2; i >= 0; --i) {  // all responses of a chat get the number of its last one
    if (is_continued[i]) {
      inputs[i] = inputs[i + 1];
    }
  }
  inputs = renumbered(std::move(inputs));
  return effective_examples(inputs) < 0.9 * static_cast<double>(task.size) ? inputs : std::vector<std::int64_t>();
}

void count_by_input(std::span<Metric> metrics, std::span<const std::int64_t> inputs) {
  for (Metric& metric : metrics) {
    if (inputs.empty() || metric.deviations.size() != inputs.size()) {
      continue;
    }
    if (const std::optional<Interval> of_rows = metric.interval()) {
      const Interval own = cluster_interval(metric.value, inputs);
      metric.own_interval = {.low = std::min(own.low, of_rows->low), .high = std::max(own.high, of_rows->high)};
    }
    metric.is_binary = metric.is_binary && metric.own_interval;
    metric.deviations = cluster_deviations(metric.deviations, inputs);
  }
}

}  // namespace rhea
