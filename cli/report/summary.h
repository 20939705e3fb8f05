// The verdict that an evaluation has saved, as "summary" in results.json. The report shows it, and forms none of its own.
#pragma once

#include "rhea/core/json_view.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli::report {

struct SummaryScore {
  std::string role, name, text, interval_text;
};

inline constexpr std::string_view kForgettingKind = "forgetting";  // of a finding and of a warning

struct SummaryFinding {
  std::string kind, level, text;
};

struct Summary {
  std::string standing, headline;
  std::string label;  // of the main score
  std::vector<SummaryScore> scores = {};
  std::vector<SummaryFinding> findings = {};  // the worst first
};

Summary read_summary(const JsonView& json);

}  // namespace rhea::cli::report
