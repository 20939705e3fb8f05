#include "rhea/eval/scores/distinct_inputs.h"

#include "rhea/core/hash.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/metrics/clusters.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

// Gives all responses of a chat the cluster of its last one, and numbers the clusters again.
std::vector<std::int64_t> cluster_by_chat(std::vector<std::int64_t> inputs, const std::vector<bool>& is_continued) {
  for (std::int64_t i = std::ssize(inputs) - 2; i >= 0; --i) {
    if (is_continued[i]) {
      inputs[i] = inputs[i + 1];
    }
  }
  return renumbered(std::move(inputs));
}

}  // namespace

std::vector<std::int64_t> renumbered(std::vector<std::int64_t> inputs) {
  std::map<std::int64_t, std::int64_t> numbers;
  for (std::int64_t& input : inputs) {
    input = numbers.try_emplace(input, std::ssize(numbers)).first->second;
  }
  return inputs;
}

std::vector<std::int64_t> number_inputs(const Task& task) {
  std::map<std::uint64_t, std::int64_t> numbers;
  std::vector<std::int64_t> inputs;
  const bool goes_by_prompt = task.table != nullptr || task.kind == TaskKind::kPreference;
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    const std::string input = fmt::format("{} {}", example.prompt, goes_by_prompt ? "" : example.reference);
    inputs.push_back(numbers.try_emplace(xxh64(input), std::ssize(numbers)).first->second);
  }
  return inputs;
}

std::vector<std::int64_t> repeated_inputs(const Task& task) {
  const bool has_inputs = has_responses(task) || task.kind == TaskKind::kPreference;
  if (!has_inputs || !task.example || task.size == 0) {
    return {};
  }
  const std::vector<std::int64_t> inputs = cluster_by_chat(number_inputs(task), find_continued_examples(task));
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
