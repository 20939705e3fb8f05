// A folder of files that one process writes once and any number of processes read.
#pragma once

#include "rhea/core/file_lock.h"
#include "rhea/core/permissions.h"
#include "rhea/data/files/find_sources.h"

#include <filesystem>
#include <functional>
#include <memory>
#include <span>

namespace rhea {

// Creates and tags the folder. Throws UsageError if it cannot be written.
void prepare_cache(const std::filesystem::path& folder);

// Returns null as soon as find() succeeds, without a lock or a write if it does so at once. Otherwise returns the lock under
// which the caller writes the file, atomically. Polls find() while another process holds it; find() may throw to end the wait.
std::unique_ptr<FileLock> lock_unless_found(const std::filesystem::path& file, const std::function<bool()>& find);

// Returns that lock, or null if another process holds it.
std::unique_ptr<FileLock> try_lock_for_writing(const std::filesystem::path& file);

std::vector<std::filesystem::path> local_files_of(std::span<const SourceFile> files);

// Returns the cache's folder, or if that has more readers than the files, the user's own folder inside it. Runs share a cache, so
// its own permissions stay.
std::filesystem::path cache_for(std::span<const std::filesystem::path> files, const std::filesystem::path& cache_folder);

}  // namespace rhea
