// The scores of one evaluation of a training run: a line of eval/history.jsonl, or scores.json beside the weights in best/.
#pragma once

#include "rhea/eval/scores/statistics.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// The training loss on all held-out data. An entry has it where "loss", that of the task, omits texts or earlier responses.
inline constexpr const char* kValidationLossMetric = "validation_loss";

// The recipe's own objective on the held-out data. An entry has it where that objective selects the weights.
inline constexpr const char* kObjectiveMetric = "validation_objective";

struct EvalEntry {
  std::string line;  // of JSON
  std::int64_t step = 0;
  std::string examples = {};                  // a hash of them
  std::map<std::string, double> values = {};  // the finite ones
  std::string scorer = {};                    // a hash of all that decides the scores; a stored line may lack it
};

// Identifies how a run scores its model. Scores compare only if they have the same.
struct ScorerId {
  std::string examples;
  std::string scorer;
};

EvalEntry make_eval_entry(std::int64_t step, const ScorerId& id, std::span<const Metric> metrics);
// Returns nothing for a line that is not an entry.
std::optional<EvalEntry> parse_eval_entry(const std::string& line);

// Returns no entries for a file that is not there.
std::vector<EvalEntry> read_eval_entries(const std::filesystem::path& path);
// Replaces the file atomically.
void write_eval_entries(const std::filesystem::path& path, std::span<const EvalEntry> entries);

}  // namespace rhea
