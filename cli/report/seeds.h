// Groups the runs that differ only in debug.seed, and tests the differences between the groups against the seeds' noise.
#pragma once

#include "cli/report/runs.h"

namespace rhea::cli::report {

struct SeedGroup {
  std::string label;              // the settings that differ between the groups
  std::vector<std::string> runs;  // their names
  std::vector<double> scores;     // one per seed
  std::string standing = "best";  // beside the best group
};

struct Ablation {
  std::string metric = {};
  std::vector<SeedGroup> groups = {};  // the best first; none unless some finished runs differ only in their seed
  std::string answer = {};
};

Ablation compare_seed_groups(std::span<const Run> runs);

// The table and the answer, for the page and for the terminal. Both are empty without groups.
std::string ablation_html(const Ablation& ablation);
std::string ablation_text(const Ablation& ablation);

}  // namespace rhea::cli::report
