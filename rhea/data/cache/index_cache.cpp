#include "rhea/data/cache/index_cache.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/cache/cache_folder.h"

#include <sys/stat.h>

#include <optional>

namespace rhea {
namespace {

// Increase it whenever the same inputs give a different result under any name.
constexpr std::uint64_t kIndexVersion = 1;

// A pass over less takes about as long as syncing a file.
constexpr std::int64_t kLeastIndexedBytes = std::int64_t{4} << 20;

std::optional<IndexArray> find_index(const std::filesystem::path& path) {
  try {
    return IndexArray::map(path);
  } catch (const Error&) {
    return std::nullopt;
  }
}

}  // namespace

struct IndexCache::Folder {
  std::filesystem::path path;
  std::atomic<bool> has_warned = false;
};

IndexCache::IndexCache(const std::filesystem::path& cache_folder) : folder_(std::make_shared<Folder>()), key_(kIndexVersion) {
  folder_->path = cache_folder / "index";
}

// The ctime reveals new contents whose mtime was restored, as by cp -p.
IndexCache IndexCache::with_file(const std::filesystem::path& path) const {
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) {
    return {};
  }
  const std::string name =
      fmt::format("{} {} {}.{} {}.{}", std::filesystem::absolute(path).lexically_normal().string(), status.st_size,
                  status.st_mtim.tv_sec, status.st_mtim.tv_nsec, status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
  return with_computed(name, status.st_size);
}

IndexCache IndexCache::with_computed(std::string_view name, std::int64_t bytes) const {
  IndexCache cache = with(name);
  cache.file_bytes_ += bytes;
  return cache;
}

IndexCache IndexCache::with(std::string_view settings) const {
  IndexCache cache = *this;
  cache.key_ = xxh64(fmt::format("{:016x} {}", key_, settings));
  return cache;
}

IndexCache IndexCache::with(const IndexCache& other) const {
  if (other.folder_ == nullptr) {
    return {};
  }
  IndexCache cache = with(fmt::format("{:016x}", other.key_));
  cache.file_bytes_ += other.file_bytes_;
  return cache;
}

bool IndexCache::stores_results() const {
  return folder_ != nullptr && file_bytes_ >= kLeastIndexedBytes;
}

std::filesystem::path IndexCache::path_of(std::string_view name) const {
  return folder_->path / fmt::format("{:016x}.{}", key_, name);
}

void IndexCache::warn_of_unwritable(std::string_view reason) const {
  if (!folder_->has_warned.exchange(true)) {
    warn_about("storage", "{}. Without a writable dataset.cache_folder, every rank indexes the data at every start", reason);
  }
}

IndexArray IndexCache::array(std::string_view name, const Build& build) const {
  if (!stores_results()) {
    return IndexArray(build());
  }
  const std::filesystem::path path = path_of(name);
  std::optional<IndexArray> found;
  std::unique_ptr<FileLock> lock;
  try {
    lock = lock_unless_found(path, [&] {
      found = find_index(path);
      return found.has_value();
    });
  } catch (const Error& error) {
    warn_of_unwritable(error.what());
    return IndexArray(build());
  }
  if (found) {
    return std::move(*found);
  }
  std::vector<std::int64_t> numbers = build();
  try {
    IndexArray::write(path, numbers);
    return IndexArray::map(path);
  } catch (const Error& error) {
    warn_of_unwritable(error.what());
    return IndexArray(std::move(numbers));
  }
}

void IndexCache::build_ahead(std::string_view name, const Build& build) const {
  const std::filesystem::path path = path_of(name);
  try {
    const auto lock = find_index(path) ? nullptr : try_lock_for_writing(path);
    if (lock != nullptr && !find_index(path)) {
      IndexArray::write(path, build());
    }
  } catch (const std::exception&) {
    return;
  }
}

}  // namespace rhea
