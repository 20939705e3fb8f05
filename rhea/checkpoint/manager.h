// Saves the checkpoints of a run. store.h reads them.
//
//   CheckpointManager checkpoints({.folder = "outputs/checkpoint", .keep_latest_k = 10});
//   checkpoints.save(step, snapshot);   // the loop may change the tensors as soon as this returns
//   checkpoints.wait();                 // before the end
//
// For one thread. Another one writes; the next save() or wait() throws its errors.
#pragma once

#include "rhea/checkpoint/store.h"

#include <cstdint>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>

namespace rhea {

struct CheckpointOptions {
  std::filesystem::path folder;     // holds the step-N folders
  std::int64_t keep_latest_k = 10;  // complete checkpoints kept, 0: all (step_folders.h removes the others)
  bool async = true;                // save() returns after copying to the host; false: after writing
  // Those that save together, from a thread of their own; null: save() does nothing on this rank.
  std::shared_ptr<ProcessGroup> writers = single_rank_group();
};

class CheckpointManager {
 public:
  // Throws UsageError if this rank writes and cannot write in the folder, or if an option is out of range.
  explicit CheckpointManager(CheckpointOptions options);
  ~CheckpointManager();  // waits for the writer; an error that nobody has seen is logged
  CheckpointManager(const CheckpointManager&) = delete;
  CheckpointManager& operator=(const CheckpointManager&) = delete;

  // Waits for the previous save, throws its error if it had one, then starts this one. Asynchronous saves copy the tensors into
  // host memory, which is kept for the next save. If a GPU's tensors do not fit there, they are written before this returns. If
  // the disk has no space for one more checkpoint, the oldest are removed first, but never the newest.
  // is_awaited: the caller has nothing to do meanwhile, so the tensors are written without a copy.
  void save(std::int64_t step, const Snapshot& snapshot, bool is_awaited = false);

  // True while an asynchronous save is being written.
  bool is_writing() const;

  // Returns once everything is safe on disk; throws Error otherwise.
  void wait();

  // Frees the host memory that is kept for the next save.
  void free_copy();

 private:
  Snapshot stage(const Snapshot& snapshot);

  CheckpointOptions options_;
  TensorMap staged_model_, staged_optimizer_;  // host memory, reused
  std::future<void> pending_;
};

}  // namespace rhea
