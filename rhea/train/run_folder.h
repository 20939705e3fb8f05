// The folder of a run, job.dump_folder: no other run's while this one lasts, and looked through before anything expensive begins.
// It says where the run goes on from, or refuses with a sentence that says what to type instead.
//
//   RunFolder folder(config, world);
//   const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
//   ...                                    // until here, nothing in the folder has changed
//   folder.begin(step);                    // Checkpointer::load() does it
//
// What the folder may hold:
//   a run that can go on        it goes on after its newest checkpoint, or after checkpoint.load_step
//   one with other settings     UsageError, unless the command may change them (run/run_changes.h)
//   one that has reached its end    missing results are written; else Stopped, or UsageError if this one has other settings
//   one of another model        UsageError
//   one without checkpoints     the new run begins; the files of the earlier one are moved to earlier-N/
//   a run that is still going   UsageError
#pragma once

#include "rhea/config/changed_settings.h"
#include "rhea/core/file_lock.h"
#include "rhea/train/run/identity.h"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class DataLoader;
class World;
struct CheckpointIndex;
struct DataPosition;
struct FinetuneConfig;
struct PretrainConfig;
struct Progress;
struct RunSpec;
struct TrainConfig;
struct VerifiedSteps;

struct StartingPoint {
  std::vector<std::filesystem::path> checkpoints;  // the one to load, with verified checksums; none: initial weights
  bool resumes = false;              // the run itself goes on; false: it starts from another's (checkpoint.initial_load_path)
  bool model_only = false;           // only the weights are taken
  std::vector<std::string> exclude;  // what starts afresh, as checkpoint.exclude_from_loading says
  std::filesystem::path tokenizer;   // the one that the model knows; empty: there is no model yet, or it gets another one
  ChangedSettings changes = {};      // since the checkpoint of a run that resumes
  std::filesystem::path pretrained = {};  // the Hugging Face folder whose weights pre-training starts from
};

// What only a recipe can tell about the results that it writes beside its checkpoints, at this checkpoint's step.
struct ResultRules {
  using Rule = std::function<bool(const std::filesystem::path& checkpoint, std::int64_t step)>;
  Rule are_complete = {};       // and as the settings ask for now. Empty: TrainConfig::result_name() exists and is of that step
  Rule has_stopped_early = {};  // and would do so again. Empty: never
};

class RunFolder {
 public:
  // kRead: takes no lock and changes nothing. kIgnore: also takes the folder for empty.
  enum class Access : std::uint8_t { kWrite, kRead, kIgnore };

  // All ranks together. Rank 0 takes the lock, and waits some seconds for a run that is just ending.
  RunFolder(const PretrainConfig& config, const World& world, Access access = Access::kWrite);
  // For another recipe. RequireSameModel throws UsageError unless a run with the configuration `before` trains the same model as
  // this one; `folder` holds that run, and `advice` ends the message.
  using RequireSameModel = std::function<void(const TrainConfig& before, const std::string& folder, std::string_view advice)>;
  RunFolder(const TrainConfig& config, const World& world, RequireSameModel require_same_model, ResultRules results,
            Access access = Access::kWrite);
  RunFolder(const RunFolder&) = delete;
  RunFolder& operator=(const RunFolder&) = delete;
  ~RunFolder();  // leaves no trace of a run that never began

  const StartingPoint& start() const { return start_; }
  bool is_writer() const;  // rank 0, with Access::kWrite
  Access access() const { return access_; }
  const World& world() const { return world_; }
  // Returns the index that was verified at the start, for restore(). Reads that of any other checkpoint.
  std::shared_ptr<const CheckpointIndex> index_of(const std::filesystem::path& checkpoint) const;
  // Of the run that is starting. Its parts are set as they become known, before Checkpointer::load().
  RunIdentity& identity() { return identity_; }
  const RunIdentity& identity() const { return identity_; }
  RunSpec& spec() const { return *spec_; }
  // Looks for it again, on all ranks together. Other processes may write into checkpoint.folder too, and delete old checkpoints.
  void look_again();

  // Throws Stopped if the run ended with this checkpoint, or UsageError if it did so with different settings. Only the data
  // loader knows whether the epochs are over.
  void stop_if_complete(const std::filesystem::path& checkpoint, bool epochs_are_over = false) const;

  [[nodiscard]] DataPosition saved_position() const;  // in the checkpoint of start()
  // Moves the loader to that position, or to the stage after it, unless the data restarts. Returns what is not to be restored.
  std::vector<std::string> seek(DataLoader& loader) const;
  // Throws like stop_if_complete() if a run that starts in this state has nothing to do.
  void require_work(const Progress& progress, const DataLoader& loader) const;

  // The run begins after `step`. Moves aside what does not belong to it: later checkpoints, or an earlier run's files.
  void begin(std::int64_t step);

  // What checkpoints keep of checkpoint.load_step and exclude_from_loading: they are asked for once, and the same command given
  // again goes on. Empty: nothing was asked for.
  const std::string& request() const { return request_; }

 private:
  void open();
  void lock();
  void verify_initial_checkpoint();
  void leave_no_trace() const;
  void require_no_other_checkpoints() const;
  std::unique_ptr<TrainConfig> read_config(const std::filesystem::path& config_toml) const;
  std::unique_ptr<TrainConfig> read_initial_config(const std::filesystem::path& checkpoint) const;
  StartingPoint find_start(const VerifiedSteps& verified) const;
  StartingPoint find_own_start(const std::vector<std::int64_t>& steps) const;  // verified ones, newest first
  void select_newest(const std::vector<std::int64_t>& steps, StartingPoint& start) const;
  StartingPoint find_initial_start() const;
  ChangedSettings changes_at(const std::filesystem::path& checkpoint) const;
  std::string reason_to_end(const std::filesystem::path& checkpoint) const;
  bool has_results(const std::filesystem::path& checkpoint) const;
  std::string changes_since_end(const std::filesystem::path& checkpoint, bool lacks_results) const;
  void keep_recipe_source(std::int64_t step) const;
  // Returns folder/NAME-1, or the next number that is free.
  static std::filesystem::path unused_name(const std::filesystem::path& folder, std::string_view name);
  void set_aside_steps(std::int64_t step) const;
  void set_aside_run() const;

  const TrainConfig& config_;
  const World& world_;
  RequireSameModel require_same_model_;
  ResultRules results_;
  Access access_;
  RunIdentity identity_;
  std::shared_ptr<RunSpec> spec_;
  std::filesystem::path folder_, checkpoints_;
  std::string request_;
  bool made_folder_ = false, made_lock_ = false, began_ = false;
  std::unique_ptr<FileLock> lock_;
  StartingPoint start_;
  std::map<std::filesystem::path, std::shared_ptr<const CheckpointIndex>> indexes_;  // of the verified checkpoints
  std::int64_t newest_ = -1;  // checkpoint that was there; replica groups that share the folder may have written later ones since
};

}  // namespace rhea
