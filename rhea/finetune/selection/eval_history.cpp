#include "rhea/finetune/selection/eval_history.h"

#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/eval/scores/results.h"
#include "rhea/finetune/selection/reward_floor.h"

#include <nlohmann/json.hpp>

#include <cmath>
#include <sstream>

namespace rhea {

EvalEntry make_eval_entry(std::int64_t step, const ScorerId& id, std::span<const Metric> metrics) {
  const nlohmann::ordered_json json = {
      {"step", step}, {"examples", id.examples}, {"scorer", id.scorer}, {"metrics", metrics_json(metrics)}};
  EvalEntry entry{.line = dump_json(json), .step = step, .examples = id.examples, .scorer = id.scorer};
  for (const Metric& metric : metrics) {
    if (std::isfinite(metric.value)) {
      entry.values[metric.name] = metric.value;
    }
  }
  return entry;
}

std::optional<EvalEntry> parse_eval_entry(const std::string& line) {
  try {
    const auto json = parse_ordered_json(line);
    EvalEntry entry{.line = line, .step = json.at("step"), .examples = json.at("examples"), .scorer = json.value("scorer", "")};
    for (const auto& [name, metric] : json.at("metrics").items()) {
      if (metric.at("value").is_number()) {
        entry.values[name] = metric.at("value");
      }
    }
    for (const char* name : {kUnscoredShare, kRewardFloor}) {
      if (json.contains(name)) {
        entry.values[name] = json.at(name);
      }
    }
    return entry;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

std::vector<EvalEntry> read_eval_entries(const std::filesystem::path& path) {
  std::vector<EvalEntry> entries;
  std::istringstream lines(std::filesystem::exists(path) ? read_file(path) : "");
  for (std::string line; std::getline(lines, line);) {
    if (auto entry = parse_eval_entry(line)) {
      entries.push_back(std::move(*entry));
    }
  }
  return entries;
}

void write_eval_entries(const std::filesystem::path& path, std::span<const EvalEntry> entries) {
  std::string text;
  for (const EvalEntry& entry : entries) {
    text += entry.line + "\n";
  }
  write_file_atomically(path, text);
}

}  // namespace rhea
