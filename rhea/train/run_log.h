// What a training run tells people and files: its head (model, cost, memory), a line every log_freq steps, validation,
// and how it ended.
#pragma once

#include "rhea/metrics/logger.h"
#include "rhea/metrics/meters.h"
#include "rhea/metrics/run_estimate.h"
#include "rhea/train/budget.h"
#include "rhea/train/gradients.h"
#include "rhea/train/memory/memory_plan.h"
#include "rhea/train/progress.h"

#include <cstdint>
#include <memory>
#include <optional>

namespace rhea {

class Model;
class Tokenizer;
class World;
struct HeldOutText;
struct RunSpec;
struct TrainConfig;
struct StepTotals;
struct ValidationResult;

// Writes the log and the command's outcome into the run's folder from now on.
void log_into_folder(const TrainConfig& config);

class RunLog {
 public:
  // Makes job.dump_folder, writes config.toml and a copy of the tokenizer into it (so that the folder is enough to
  // generate from), and logs the head. resumed_step: metrics.jsonl goes on after it.
  RunLog(const TrainConfig& config, const World& world, const Model& model, const Tokenizer& tokenizer,
         std::optional<std::int64_t> resumed_step);

  void save_spec(const RunSpec& spec) const;  // internal: beside config.toml

  // After every step: counts its tokens and moves the progress bar. The first time it says what activations took.
  void count_step(const Progress& progress, const Budget& budget, const StepLosses& losses, double data_wait_seconds);

  // True for the first step of the run, every log_freq-th, and the last one. In a run of up to 200 steps it is true for all,
  // so that the curves have them; log() then prints only the former.
  bool is_due(const Progress& progress, const Budget& budget) const;
  void log(const Progress& progress, const StepTotals& totals, double lr);
  void log(const Progress& progress, const ValidationResult& validation);

  // With it, validations are also logged in bits per byte. Null before it is set.
  [[nodiscard]] const HeldOutText* held_out_text() const { return held_out_text_.get(); }
  void set_held_out_text(const HeldOutText& text);

  // The validation loss is not a cross entropy.
  void omit_perplexity() { has_perplexity_ = false; }

  // What the run has said about replay at its start, for its end. Empty: nothing.
  [[nodiscard]] const std::string& replay_line() const { return replay_line_; }
  void set_replay_line(std::string line) { replay_line_ = std::move(line); }

  // Logs a memory plan that replaces the first.
  void replace_plan(const MemoryPlan& plan);

  // Leaves time that was not spent training out of the throughput.
  void exclude(double seconds) { meter_.exclude(seconds); }

  // Counts validations or evaluations in the estimate of the time left.
  void expect_scoring(ScoringCost cost) { estimate_.expect(std::move(cost)); }

  // Returns a function that shows this activity in the progress bar, given the fraction that is done; empty without a bar.
  std::function<void(double)> show_activity(std::string activity);

  // Names the cause of progress.stopped, if it is not a signal.
  void set_stop_cause(std::string cause) { stop_cause_ = std::move(cause); }
  // Says why and where training ended, with the loss curve where it is wanted. Closes the files.
  void finish(const Progress& progress, const Budget& budget, const std::string& last_checkpoint);

  bool is_finished() const { return logger_ == nullptr; }

 private:
  void log_head(const Model& model) const;
  void log_activations(std::int64_t measured_bytes);
  void update_peak(double reached);
  void show_time_left(const Progress& progress, const Budget& budget);

  const TrainConfig& config_;
  const World& world_;
  PeakFlops peak_flops_;
  double start_seconds_ = monotonic_seconds();
  MemoryPlan plan_;
  bool has_logged_activations_ = false;
  std::optional<std::int64_t> resumed_step_;
  std::unique_ptr<Logger> logger_;
  ThroughputMeter meter_;
  std::optional<double> validation_loss_;
  bool has_perplexity_ = true;
  // Puts back the config.toml of a resumed run whose new settings are rejected before its first step.
  class ConfigRollback;
  std::shared_ptr<ConfigRollback> config_rollback_;
  std::int64_t unprinted_step_ = -1;  // is due only because the run is short
  RunEstimate estimate_;
  std::shared_ptr<class TrackerProcess> trackers_;  // null: none
  std::int64_t counted_steps_ = 0;                  // by this process
  std::string stop_cause_ = "a signal";
  std::shared_ptr<const HeldOutText> held_out_text_;
  std::string replay_line_;
  std::int64_t parameters_;
};

}  // namespace rhea
