// Decides which replica writes the last checkpoint. None can count on another, which may have been killed. So each replica that
// ends takes a lock in turn, and saves unless the checkpoint folder has its step, or a later one, by then.
#pragma once

#include "rhea/core/file_lock.h"

#include <cstdint>
#include <filesystem>
#include <memory>

namespace rhea {

struct RunContext;

class SaveClaim {
 public:
  // Waits until this replica may save, or another has saved. `is_writer`: it has written the checkpoints so far. A collective of
  // the replica's ranks.
  SaveClaim(const RunContext& run, bool is_writer);

  // If so, the other replicas wait while this object lives.
  [[nodiscard]] bool must_save() const { return must_save_; }

 private:
  bool claim(const RunContext& run, bool is_writer);
  bool try_lock(const std::filesystem::path& path);

  std::unique_ptr<FileLock> lock_;
  bool must_save_ = false;
};

}  // namespace rhea
