#pragma once

#include "rhea/core/clock.h"
#include "rhea/core/log.h"
#include "rhea/core/progress_bar.h"

#include <unistd.h>

#include <memory>
#include <string>

namespace rhea {

// A bar on a terminal, else a log line now and then.
class TaskProgress {
 public:
  explicit TaskProgress(std::string title)
      : title_(std::move(title)),
        bar_(log_rank() == 0 && isatty(STDERR_FILENO) != 0 ? std::make_unique<ProgressBar>(STDERR_FILENO) : nullptr) {}

  void show(double fraction) {
    constexpr double kSecondsPerLine = 15;
    const double now = monotonic_seconds();
    if (bar_) {
      bar_->update(fraction, title_, now);
    } else if (now - logged_at_ > kSecondsPerLine) {
      log_info("{}: {:.0f} %", title_, 100 * fraction);
      logged_at_ = now;
    }
  }

 private:
  std::string title_;
  std::unique_ptr<ProgressBar> bar_;
  double logged_at_ = monotonic_seconds();
};

}  // namespace rhea
