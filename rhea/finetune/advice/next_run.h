// The commands that repeat a finished run with better settings, in a new folder.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

struct TrainConfig;

struct NextRun {
  std::vector<std::string> words;

  [[nodiscard]] std::string line() const;
  // Returns the command after a title, in lines of a terminal that a shell joins again.
  [[nodiscard]] std::string lines(const std::string& title) const;
};

NextRun run_that_forgets_less(const TrainConfig& config);
NextRun run_on_all_rows(const TrainConfig& config, std::int64_t epochs);

}  // namespace rhea
