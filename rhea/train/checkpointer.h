// Saving and resuming as the [checkpoint] section asks: loading what a run starts from, and writing its checkpoints.
#pragma once

#include "rhea/checkpoint/manager.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/training_state.h"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace rhea {

class RunFolder;
class RunIdentity;
class Tokenizer;
class World;
struct RunSpec;
struct StartingPoint;
struct TrainConfig;

class Checkpointer {
 public:
  // Rank 0 writes, or where the model is sharded each rank its part. Every checkpoint holds the tokenizer too.
  Checkpointer(const TrainConfig& config, const World& world, const Layout& layout, RunFolder& folder,
               const Tokenizer& tokenizer);

  // Loads what the folder says the run goes on or starts from, if anything. All ranks load the same step. From here on the folder
  // is this run's. Returns the step to go on from, if the run itself goes on.
  std::optional<std::int64_t> load(const TrainingState& state);

  // Returns what load() loads.
  const StartingPoint& start() const;
  const RunIdentity& identity() const;
  const RunSpec& spec() const;
  // Returns the weight_checksum() of the run's newest checkpoint on this rank.
  std::int64_t saved_weights() const { return saved_weights_; }
  [[nodiscard]] std::int64_t saved_step() const { return saved_step_; }  // of that checkpoint

  // The step and the checksum of the weights that end_run() has loaded from best/.
  void note_best_weights(std::int64_t step, std::int64_t checksum) { best_weights_ = {step, checksum}; }
  [[nodiscard]] std::pair<std::int64_t, std::int64_t> best_weights() const { return best_weights_; }

  // Saves every `interval` steps, and after `interval_minutes` without a save. The loop is held for the copy only. A save that
  // fails (a full disk) does not end the run: it is warned of and tried again a minute later. Throws Error when a weight is not
  // finite: nothing that cannot be trained on replaces what can.
  void save_if_due(const TrainingState& state);

  // The end of the run, or of this part of it: saves the last step unless that was done, and waits until all is on disk.
  // Returns the folder of the last checkpoint; empty without [checkpoint] enable, or before the first step.
  std::string finish(const TrainingState& state, bool run_is_complete);

  // Saves the weights and these files as the only checkpoint in `folder`, and waits until it is on disk. A collective.
  void save_weights(const TrainingState& state, const std::filesystem::path& folder, std::map<std::string, std::string> files);

  // Adds a file to every checkpoint from now on.
  void add_file(const std::string& name, std::string contents);

  // Replaces a derived setting in the run's folder, and in every checkpoint from now on.
  void correct_setting(const std::string& name, const std::string& value);

  // Sets how long save_if_due() waits before it retries a failed save.
  void set_retry_pause(std::chrono::milliseconds pause) { retry_pause_ = pause; }

 private:
  Snapshot snapshot_of(const TrainingState& state, bool model_only) const;
  void check_model(const TrainingState& state);
  void save(const TrainingState& state, bool model_only, bool is_awaited);
  void attempt(const std::function<void()>& saving);
  bool restore_newest(const TrainingState& state) const;
  void restore_from(const TrainingState& state, const std::filesystem::path& checkpoint) const;
  std::shared_ptr<ProcessGroup> writers(const std::string& name = "checkpoint") const;
  std::filesystem::path path_of(std::int64_t step) const;
  bool is_async() const;
  bool is_due_at(const Progress& progress) const;

  const TrainConfig& config_;
  const World& world_;
  const Layout layout_;
  RunFolder& folder_;
  Snapshot text_;                                                // what is the same in every checkpoint: configuration, tokenizer
  std::unique_ptr<CheckpointManager> manager_;                   // null before load(), and without [checkpoint] enable
  std::optional<std::shared_ptr<ProcessGroup>> weight_writers_;  // of save_weights(), once it was called
  std::int64_t saved_step_ = -1;
  std::int64_t saved_weights_ = -1;
  std::pair<std::int64_t, std::int64_t> best_weights_ = {0, -1};
  double last_due_seconds_ = 0.0;  // of training time
  std::chrono::milliseconds retry_pause_ = std::chrono::minutes(1);
  std::optional<std::chrono::steady_clock::time_point> failed_at_;
};

}  // namespace rhea
