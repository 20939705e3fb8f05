// Reads everything that a report shows about a run, or about an output folder of `rhea eval`.
#pragma once

#include "cli/report/evaluation.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/process/outcome.h"
#include "rhea/metrics/plot.h"

#include <map>
#include <span>

namespace rhea::cli::report {

struct Run {
  std::string name;                             // unique within a report
  std::map<std::string, std::string> settings;  // "optimizer.lr" and its value as TOML, without free text
  RunHistory curves;
  std::vector<ScoresAtStep> score_history;
  std::optional<Evaluation> evaluation;
  std::optional<Evaluation> parent_task;  // on the examples of the run that it started from
  std::optional<CommandOutcome> outcome;  // none without outcome.jsonl
  std::vector<RecordedChange> changes = {};
  std::filesystem::path folder = {};
};

// Returns the run of each replica group, or nothing if the path is not a fault-tolerant job's folder.
std::vector<std::filesystem::path> replica_folders(const std::filesystem::path& job);

// A fault-tolerant job's folder yields one run per replica group. Throws UsageError for a folder that holds no run.
std::vector<Run> read_runs(std::span<const std::filesystem::path> folders);

// Compares each run with the first one that was evaluated on the same examples, with the same reward, teacher, judge or reference
// model; the indices are those of runs. Leaves out a run whose primary metric is not the mean of its per-example scores, such as
// perplexity.
std::vector<Comparison> compare_runs(std::span<const Run> runs);

// Compares the best run with the second, if all can be compared with each other.
std::optional<Comparison> compare_best_runs(std::span<const Run> runs);

}  // namespace rhea::cli::report
