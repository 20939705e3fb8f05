#include "rhea/data/files/data_permissions.h"

#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"

#include <unistd.h>

#include <algorithm>

namespace rhea {

std::vector<std::filesystem::path> local_files_of(std::span<const SourceFile> files) {
  std::vector<std::filesystem::path> paths;
  std::ranges::transform(files, std::back_inserter(paths), &SourceFile::path);
  return paths;
}

std::filesystem::path cache_for(std::span<const std::filesystem::path> files, const std::filesystem::path& cache_folder) {
  if (file_type_of(cache_folder) != std::filesystem::file_type::directory) {
    prepare_cache(cache_folder);
  }
  if (!has_more_readers(cache_folder, files)) {
    return cache_folder;
  }
  std::filesystem::path own = cache_folder / ("private-" + std::to_string(geteuid()));
  prepare_cache(own);
  limit_readers(own, files);
  return own;
}

}  // namespace rhea
