#include "rhea/data/cache/cache_folder.h"

#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/data/files/find_sources.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>

namespace rhea {

void prepare_cache(const std::filesystem::path& folder) {
  if (access(folder.c_str(), W_OK | X_OK) == 0 && std::filesystem::exists(folder / kCacheTag)) {
    return;  // spares the file server a probe from every rank
  }
  require_writable_folder(folder, "the folder for cached tokens");
  if (!std::filesystem::exists(folder / kCacheTag)) {
    write_file_atomically(folder / kCacheTag,
                          "Signature: 8a477f597d28d172789f06886806bc55\n# Tokens and tokenizers of Rhea's runs.\n");
  }
}

std::unique_ptr<FileLock> try_lock_for_writing(const std::filesystem::path& file) {
  auto lock = FileLock::try_lock(std::filesystem::path(file) += ".lock");
  // An NFS client remembers that the file was missing. Opening the folder makes it ask the server again.
  open_for_reading(file.parent_path());
  return lock;
}

std::unique_ptr<FileLock> lock_unless_found(const std::filesystem::path& file, const std::function<bool()>& find) {
  constexpr std::chrono::milliseconds kShortestPause(20);
  constexpr std::chrono::milliseconds kLongestPause(2000);
  if (find()) {
    return nullptr;
  }
  prepare_cache(file.parent_path());
  std::chrono::milliseconds waited(0);
  std::chrono::seconds next_message(2);
  do {
    if (auto lock = try_lock_for_writing(file)) {
      return find() ? nullptr : std::move(lock);
    }
    if (waited >= next_message) {
      log_info("waiting for another process to write {}", file.string());
      next_message += std::chrono::minutes(1);
    }
    const auto pause = std::clamp(waited / 10, kShortestPause, kLongestPause);
    std::this_thread::sleep_for(pause);
    waited += pause;
  } while (!find());
  return nullptr;
}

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
