#include "rhea/data/streaming/window_cache.h"

#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/cpus.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/streaming/window_plan.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/data/token_files/token_file.h"
#include "rhea/hub/progress.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <random>
#include <set>
#include <thread>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kPinnedWindows = 4;
constexpr std::size_t kWindowKeyDigits = 16;
constexpr std::chrono::milliseconds kWindowPollInterval(100);

// Also removes the pins that nobody holds any more.
std::set<std::string> pinned_windows(const fs::path& folder) {
  std::set<std::string> keys;
  for (const std::string& name : names_in(folder)) {
    const std::string key = name.substr(0, kWindowKeyDigits);
    if (!name.ends_with(".pin") || keys.contains(key)) {
      continue;
    }
    if (const auto lock = FileLock::try_lock(folder / name)) {
      fs::remove(folder / name);
    } else {
      keys.insert(key);
    }
  }
  return keys;
}

// On NFS, a mapping does not outlive its file. A process may pin and open a window at any moment without the write lock, so each
// file is hidden first, and removed only if it still has no pin afterwards.
void evict_windows(const fs::path& folder) {
  const fs::path hidden = folder / "evicted";
  fs::remove_all(hidden);
  const std::set<std::string> pinned = pinned_windows(folder);
  for (const std::string& name : names_in(folder)) {
    const std::string key = name.substr(0, name.find('.'));
    if (key.size() != kWindowKeyDigits || pinned.contains(key) || name.find(".pin") != std::string::npos) {
      continue;
    }
    fs::rename(folder / name, hidden);
    if (pinned_windows(folder).contains(key)) {
      fs::rename(hidden, folder / name);
    } else {
      fs::remove_all(hidden);
    }
  }
}

std::uint64_t downloaded_bytes(const fs::path& downloads) {
  std::uint64_t bytes = 0;
  std::error_code error;  // the files come and go meanwhile
  for (fs::recursive_directory_iterator entry(downloads, error); !error && entry != end(entry); entry.increment(error)) {
    const std::uint64_t size = entry->file_size(error);
    bytes += error ? 0 : size;
  }
  return bytes;
}

bool has_whole_files(const FileStream& stream, const StreamWindow& window) {
  return std::ranges::all_of(window, [&stream](const FileSlice& slice) { return stream.is_whole(slice); });
}

}  // namespace

WindowCache::WindowCache(const FileStream& stream, std::optional<std::uint64_t> seed) : stream_(&stream) {
  const StreamOptions& options = stream.options();
  const std::string identity =
      fmt::format("{} {} {} {:x} {} {}", options.sources.paths, options.sources.subset, options.sources.split,
                  stream.tokenizer().hash(), options.window_bytes, seed ? std::to_string(*seed) : "");
  folder_ = options.cache_folder / fmt::format("stream-{:016x}", xxh64(identity));
  std::random_device random;
  pin_extension_ = fmt::format("{:08x}{:08x}.pin", random(), random());
}

std::uint64_t WindowCache::key_of(const StreamWindow& window) const {
  std::vector<SourceFile> files;
  std::string ranges;
  for (const FileSlice& slice : window) {
    files.push_back(stream_->files()[slice.file].file);  // on the hub, its path has the commit
    ranges += fmt::format("{}-{} ", slice.begin, slice.end);
  }
  return xxh64(ranges +
               std::to_string(tokens_key(files, stream_->options().sources, stream_->tokenizer(), stream_->options().rules)));
}

fs::path WindowCache::path_of(std::uint64_t key, std::string_view extension) const {
  return folder_ / fmt::format("{:016x}.{}", key, extension);
}

void WindowCache::pin(const StreamWindow& window) {
  const std::uint64_t key = key_of(window);
  if (const auto held = std::ranges::find(pins_, key, &Pin::key); held != pins_.end()) {
    pins_.splice(pins_.end(), pins_, held);
    return;
  }
  if (!fs::exists(folder_)) {
    prepare_cache(stream_->options().cache_folder);
    make_folder(folder_);
  }
  for (const FileSlice& slice : window) {
    const ListedFile& listed = stream_->files()[slice.file];
    limit_readers(folder_,
                  listed.hub == nullptr ? std::vector{listed.file.path} : local_files_of(stream_->options().sources.paths));
  }
  pins_.push_back({.key = key, .lock = std::make_unique<FileLock>(path_of(key, pin_extension_))});
  if (pins_.size() > kPinnedWindows) {
    fs::remove(path_of(pins_.front().key, pin_extension_));
    pins_.pop_front();
  }
}

// Any other process would have to read the open files from their beginning. The wait is short, because the reader may belong to
// a run that is elsewhere in the data.
void WindowCache::defer_to_reader(std::uint64_t key, const WindowWork& work) {
  constexpr std::chrono::seconds kHeadStart(5);
  const auto deadline = std::chrono::steady_clock::now() + kHeadStart;
  while (reader_lock_ == nullptr && !fs::exists(path_of(key, "tokens")) && std::chrono::steady_clock::now() < deadline) {
    work.throw_if_stopped();
    reader_lock_ = FileLock::try_lock(folder_ / "reader.lock");
    if (reader_lock_ == nullptr) {
      std::this_thread::sleep_for(kWindowPollInterval);
    }
  }
}

std::unique_ptr<const TokenFile> WindowCache::prepare(const StreamWindow& window, std::uint64_t key, WindowWork& work) {
  const std::scoped_lock threads(mutex_);
  if (!has_whole_files(*stream_, window)) {
    defer_to_reader(key, work);
  }
  const SourceOptions& sources = stream_->options().sources;
  const fs::path path = path_of(key, "tokens");
  std::unique_ptr<FileLock> lock;
  for (;; std::this_thread::sleep_for(kWindowPollInterval)) {
    work.throw_if_stopped();
    lock = FileLock::try_lock(folder_ / "write.lock");
    if (auto tokens = find_tokens(path, key, sources)) {
      return tokens;
    }
    if (lock != nullptr) {
      break;
    }
  }
  work.has_begun = true;
  fs::remove(path);  // a corrupt one, which the waiting processes would warn of again and again
  evict_windows(folder_);
  const auto open = [&] { return open_window_documents(*stream_, window, path_of(key, "downloads"), readers_, work); };
  const int spare_threads = std::max(1, num_usable_cpus() / 4);
  auto tokens = write_tokens(path, key, open, sources, stream_->tokenizer(), work.is_urgent ? 0 : spare_threads);
  fs::remove_all(path_of(key, "downloads"));
  return tokens;
}

std::shared_ptr<const TokenCorpus> WindowCache::open(const StreamWindow& window, WindowWork& work) {
  const std::uint64_t key = key_of(window);
  auto tokens = find_tokens(path_of(key, "tokens"), key, stream_->options().sources);
  if (tokens == nullptr) {
    tokens = prepare(window, key, work);
  }
  const auto continues = [this](const FileSlice& slice) { return !stream_->ends_file(slice); };
  if (tokens->num_tokens() == 0 && std::ranges::any_of(window, continues)) {
    return nullptr;
  }
  std::vector<std::unique_ptr<const TokenFile>> files;
  files.push_back(std::move(tokens));
  return std::make_shared<const TokenCorpus>(stream_->name_of(window), stream_->tokenizer().vocab_size(), std::move(files));
}

std::string WindowCache::progress_of(const StreamWindow& window, const WindowWork& work) const {
  std::uint64_t bytes = 0;
  for (const FileSlice& slice : window) {
    bytes += slice.end - slice.begin;
  }
  const std::string name = fmt::format("{} of {}", bytes_text(bytes), stream_->name_of(window));
  if (!work.has_begun) {
    return fmt::format("{}; another process is preparing data in {}", name, folder_.string());
  }
  const std::uint64_t fetched = work.bytes_read + downloaded_bytes(path_of(key_of(window), "downloads"));
  return fmt::format("{}; {} fetched, {} documents read", name, bytes_text(fetched), with_thousands(work.documents.load()));
}

StreamPreview preview_stream(const FileStream& stream) {
  WindowPlan plan(stream, std::nullopt);
  WindowCache cache(stream, std::nullopt);
  WindowWork work;
  work.is_urgent = true;
  for (std::size_t number = 0;; ++number) {
    const StreamWindow& window = *plan.find(number);  // the last one ends its files, so it is never passed over
    cache.pin(window);
    if (auto corpus = cache.open(window, work)) {
      return {.corpus = std::move(corpus), .files = window.size(), .has_whole_files = has_whole_files(stream, window)};
    }
  }
}

}  // namespace rhea
