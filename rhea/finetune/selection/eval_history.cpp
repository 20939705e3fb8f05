#include "rhea/finetune/selection/eval_history.h"

#include "rhea/core/files.h"
#include "rhea/eval/scores/results.h"

#include <nlohmann/json.hpp>

#include <sstream>

namespace rhea {

bool EvalEntry::is_better_than(const EvalEntry& other, const std::string& metric) const {
  if (!values.contains(metric) || !other.values.contains(metric)) {
    return values.contains(metric);
  }
  if (metric != "loss" && values.at(metric) != other.values.at(metric)) {
    return (values.at(metric) > other.values.at(metric)) != (metric == "kl");
  }
  if (values.contains("reward_margin") && other.values.contains("reward_margin")) {  // preference pairs have no loss
    return values.at("reward_margin") > other.values.at("reward_margin");
  }
  return values.contains("loss") && other.values.contains("loss") && values.at("loss") < other.values.at("loss");
}

EvalEntry make_eval_entry(std::int64_t step, const std::string& examples, std::span<const Metric> metrics) {
  const nlohmann::ordered_json json = {{"step", step}, {"examples", examples}, {"metrics", metrics_json(metrics)}};
  EvalEntry entry{.line = json.dump(), .step = step, .examples = examples};
  for (const Metric& metric : metrics) {
    entry.values[metric.name] = metric.value;
  }
  return entry;
}

std::optional<EvalEntry> parse_eval_entry(const std::string& line) {
  try {
    const auto json = nlohmann::ordered_json::parse(line);
    EvalEntry entry{.line = line, .step = json.at("step"), .examples = json.at("examples")};
    for (const auto& [name, metric] : json.at("metrics").items()) {
      if (metric.at("value").is_number()) {
        entry.values[name] = metric.at("value");
      }
    }
    return entry;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

EvalHistory::EvalHistory(std::filesystem::path path, std::int64_t step, const std::string& examples, bool writes)
    : path_(std::move(path)), writes_(writes) {
  std::istringstream lines(step > 0 && std::filesystem::exists(path_) ? read_file(path_) : "");
  for (std::string line; std::getline(lines, line);) {
    if (const auto entry = parse_eval_entry(line); entry && entry->step <= step && entry->examples == examples) {
      entries_.insert_or_assign(entry->step, *entry);
    }
  }
}

void EvalHistory::add(const EvalEntry& entry) {
  entries_.insert_or_assign(entry.step, entry);
  if (!writes_) {
    return;
  }
  std::string text;
  for (const auto& [step, each] : entries_) {
    text += each.line + "\n";
  }
  write_file_atomically(path_, text);
}

std::int64_t EvalHistory::evaluations_since_best(const std::string& metric, std::int64_t freq) const {
  const EvalEntry *best = nullptr, *lowest = nullptr;
  std::int64_t since = 0;
  for (const auto& [step, entry] : entries_) {
    if (step == 0 || step % freq != 0) {
      continue;
    }
    const bool improves = best == nullptr || entry.is_better_than(*best, metric);
    const bool lowers_loss = lowest == nullptr || entry.is_better_than(*lowest, "loss");
    best = improves ? &entry : best;
    lowest = lowers_loss ? &entry : lowest;
    since = improves || lowers_loss ? 0 : since + 1;
  }
  return since;
}

}  // namespace rhea
