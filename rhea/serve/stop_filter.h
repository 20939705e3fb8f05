// Cuts a growing text before the first occurrence of any of several strings.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea::serve {

class StopFilter {
 public:
  // No string may be empty.
  explicit StopFilter(std::vector<std::string> stops) : stops_(std::move(stops)) {}

  // Returns the text that is now known to precede any stop string. Holds back what may be the start of one.
  std::string push(std::string_view text);
  [[nodiscard]] bool has_stopped() const { return has_stopped_; }
  // Returns what was held back. After a stop, that is the stop string and all text since.
  std::string take_rest() { return std::exchange(held_, {}); }

 private:
  std::vector<std::string> stops_;
  std::string held_;
  bool has_stopped_ = false;
};

}  // namespace rhea::serve
