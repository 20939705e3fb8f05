// Keeps what is derived from a dataset as private as its files (core/permissions.h).
#pragma once

#include "rhea/core/permissions.h"
#include "rhea/data/files/find_sources.h"

#include <span>

namespace rhea {

std::vector<std::filesystem::path> local_files_of(std::span<const SourceFile> files);

// Returns the cache's folder, or if that has more readers than the files, the user's own folder inside it. Runs share a cache, so
// its own permissions stay.
std::filesystem::path cache_for(std::span<const std::filesystem::path> files, const std::filesystem::path& cache_folder);

}  // namespace rhea
