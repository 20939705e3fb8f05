// Collects the mistakes of a config, so that one message has them all.
#pragma once

#include "rhea/core/error.h"

#include <functional>
#include <string>

namespace rhea {

class UsageErrors {
 public:
  // Runs `step`. Returns false, and keeps the message, if it throws UsageError.
  bool attempt(const std::function<void()>& step) {
    try {
      step();
      return true;
    } catch (const UsageError& error) {
      lines_ += lines_.empty() ? "" : "\n";
      lines_ += error.what();
    }
    if (++count_ == kMost) {
      throw UsageError(lines_ + "\nThe rest was not checked");
    }
    return false;
  }

  void throw_if_any() const {
    if (count_ > 0) {
      throw UsageError(lines_);
    }
  }

 private:
  static constexpr int kMost = 100;
  std::string lines_;
  int count_ = 0;
};

}  // namespace rhea
