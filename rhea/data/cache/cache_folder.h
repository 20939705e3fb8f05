// A folder of files that one process writes once and any number of processes read.
#pragma once

#include "rhea/core/file_lock.h"

#include <filesystem>
#include <functional>
#include <memory>

namespace rhea {

// Creates and tags the folder. Throws UsageError if it cannot be written.
void prepare_cache(const std::filesystem::path& folder);

// Returns null as soon as find() succeeds, without a lock or a write if it does so at once. Otherwise returns the lock under
// which the caller writes the file, atomically. Polls find() while another process holds it; find() may throw to end the wait.
std::unique_ptr<FileLock> lock_unless_found(const std::filesystem::path& file, const std::function<bool()>& find);

// Returns that lock, or null if another process holds it.
std::unique_ptr<FileLock> try_lock_for_writing(const std::filesystem::path& file);

}  // namespace rhea
