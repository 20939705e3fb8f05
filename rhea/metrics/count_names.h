// What the logs call the counts in StepMetrics and ValidationMetrics.
#pragma once

#include <string_view>

namespace rhea {

struct CountNames {
  std::string_view total;     // a key of metrics.jsonl, also after "validation_"
  std::string_view rate;      // there, and on the console
  std::string_view bar_rate;  // in the progress bar
};

inline constexpr CountNames kTokenNames{.total = "tokens", .rate = "tps", .bar_rate = "tok/s"};
inline constexpr CountNames kExampleNames{.total = "examples", .rate = "examples_per_second", .bar_rate = "examples/s"};

}  // namespace rhea
