#include "rhea/metrics/logger.h"

#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/log_details.h"
#include "rhea/core/progress_bar.h"
#include "rhea/metrics/console.h"
#include "rhea/metrics/jsonl_writer.h"
#include "rhea/metrics/meters.h"
#include "rhea/metrics/tensorboard_writer.h"

#include <unistd.h>

#include <limits>
#include <utility>

namespace rhea {
namespace {

bool shows_progress(ShowProgress wish) {
  return wish == ShowProgress::kOn || (wish == ShowProgress::kAuto && is_watched(STDERR_FILENO));
}

// Returns the metric of a step that shows progress better than its loss, for the bar.
std::string leading_metric(const StepMetrics& metrics) {
  for (const auto& [name, value] : metrics.named) {
    if (name == "reward" || name == "reward_accuracy") {
      return fmt::format("  {} {:.3g}", name, value);
    }
  }
  return {};
}

}  // namespace

struct Logger::Writers {
  bool console = false;
  bool colour = false;
  bool has_failed = false;
  std::optional<JsonlWriter> jsonl;
  std::optional<TensorboardWriter> tensorboard;
  std::optional<ProgressBar> bar;
  CountNames names = kTokenNames;
  ProgressStatus status;
  std::string bar_metric;  // follows the status
  double share = 0;
  TimeRange time_left;

  template <class... Metrics>
  void write(const Metrics&... metrics) {
    // A full disk must not end the training that the lines are about.
    try {
      if (jsonl) {
        jsonl->write(metrics...);
      }
      if (tensorboard) {
        tensorboard->write(metrics...);
      }
    } catch (const Error& error) {
      if (!std::exchange(has_failed, true)) {
        log_warning("{}. Training continues, but some metrics will be missing from this file", error.what());
      }
    }
  }
};

Logger::Logger(const LoggerOptions& options) {
  if (options.rank != 0) {
    return;
  }
  writers_ = std::make_unique<Writers>();
  writers_->console = options.console;
  writers_->colour = options.colour && wants_colour(STDERR_FILENO);
  writers_->status.loss = std::numeric_limits<double>::quiet_NaN();
  if (!options.jsonl.empty()) {
    writers_->jsonl.emplace(options.jsonl, options.resume_step);
  }
  if (!options.tensorboard.empty()) {
    writers_->tensorboard.emplace(options.tensorboard);
  }
  if (shows_progress(options.progress)) {
    writers_->bar.emplace(STDERR_FILENO);
  }
}

Logger::~Logger() = default;

void Logger::log(const StepMetrics& metrics) {
  if (writers_ && writers_->console) {
    const bool is_terminal = isatty(STDERR_FILENO) != 0;
    log_info("{}", console_line(metrics, writers_->colour, /*is_short=*/is_terminal, writers_->names));
  }
  record(metrics);
}

void Logger::record(const StepMetrics& metrics) {
  if (!writers_) {
    return;
  }
  writers_->status.loss = metrics.loss;
  if (!metrics.named.empty()) {
    writers_->bar_metric = leading_metric(metrics);
  }
  writers_->status.tokens_per_second = metrics.tokens_per_second;
  writers_->write(metrics);
}

void Logger::log(const ValidationMetrics& metrics, std::optional<double> bits_per_byte) {
  if (writers_ && writers_->console) {
    const std::string of_text = bits_per_byte ? fmt::format("  bits_per_byte: {:.4f}", *bits_per_byte) : "";
    log_info("{}{}", console_line(metrics, writers_->colour, writers_->names), of_text);
  }
  if (writers_ && metrics.named.empty()) {
    writers_->bar_metric = fmt::format("  val {:.4f}", metrics.loss);
  }
  if (writers_) {
    writers_->write(metrics, bits_per_byte);
  }
}

void Logger::count_examples() {
  if (!writers_) {
    return;
  }
  writers_->names = kExampleNames;
  if (writers_->jsonl) {
    writers_->jsonl->set_names(kExampleNames);
  }
}

bool Logger::has_bar() const {
  return writers_ && writers_->bar;
}

void Logger::show_progress(std::int64_t step, std::int64_t total_steps, double share, TimeRange time_left) {
  if (!has_bar()) {
    return;
  }
  writers_->status.step = step;
  writers_->status.total_steps = total_steps;
  writers_->status.may_end_earlier = time_left.least < time_left.most;
  writers_->share = share;
  writers_->time_left = time_left;
  const std::string text = progress_text(writers_->status, writers_->names) + writers_->bar_metric;
  if (time_left.most < 0) {
    writers_->bar->update(share, text, monotonic_seconds());
  } else {
    writers_->bar->show(share, text, time_left, monotonic_seconds());
  }
}

void Logger::show_activity(std::string_view activity, double fraction) {
  if (!has_bar()) {
    return;
  }
  ProgressStatus status = writers_->status;
  status.tokens_per_second = 0;
  const std::string text = fmt::format("{}  {} {:.0f}%", progress_text(status), activity, 100 * fraction);
  writers_->bar->show(writers_->share, text, writers_->time_left, monotonic_seconds());
}

}  // namespace rhea
