// What a run reports while it trains: console lines, progress bar, metrics.jsonl, TensorBoard.
//
//   Logger logger(options);
//   logger.show_progress(step, 1000, share);   // each step
//   logger.log(step_metrics);            // each logged step
//   logger.log(validation_metrics);
#pragma once

#include "rhea/core/progress_bar.h"
#include "rhea/metrics/step_metrics.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>

namespace rhea {

enum class ShowProgress { kAuto, kOn, kOff };  // kAuto: when standard error is a terminal

struct LoggerOptions {
  int rank = 0;                             // only rank 0 writes
  std::filesystem::path jsonl;              // metrics.jsonl; empty: none
  std::filesystem::path tensorboard;        // folder for event files; empty: none
  std::optional<std::int64_t> resume_step;  // the run resumes after this step; none: it is a new one
  ShowProgress progress = ShowProgress::kAuto;
  bool console = true;
  bool colour = true;  // on a terminal, unless NO_COLOR is set
};

class Logger {
 public:
  // Throws Error with the path of a file that cannot be opened.
  explicit Logger(const LoggerOptions& options);
  ~Logger();  // takes the bar away and closes the files
  Logger(const Logger&) = delete;
  Logger& operator=(const Logger&) = delete;

  // From one thread. A file that cannot be written (a full disk) is a warning, so that training continues.
  void log(const StepMetrics& metrics);
  void log(const ValidationMetrics& metrics, std::optional<double> bits_per_byte = {});
  // Does the same without a line on the console.
  void record(const StepMetrics& metrics);

  // Reports the metrics' counts of tokens as counts of examples.
  void count_examples();

  // Moves the bar: `share` of the run is done, 0 to 1. total_steps: 0 where nobody knows yet. Cheap.
  // If the estimate of the time left is a range, total_steps is an upper limit.
  void show_progress(std::int64_t step, std::int64_t total_steps, double share, TimeRange time_left = {});

  [[nodiscard]] bool has_bar() const;
  // Shows "validating 40%" in the bar until the next show_progress().
  void show_activity(std::string_view activity, double fraction);

 private:
  struct Writers;
  std::shared_ptr<Writers> writers_;
};

}  // namespace rhea
