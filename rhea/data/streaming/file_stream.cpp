#include "rhea/data/streaming/file_stream.h"

#include "rhea/core/file_lock.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/shuffle.h"
#include "rhea/data/token_files/cache_files.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/progress.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <thread>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kStreamLockName = "lock";
constexpr std::uint64_t kFirstWindowBytes = 4'000'000;
constexpr std::size_t kFirstWindowFiles = 8;  // each costs a request
constexpr std::size_t kMostDoublings = 30;

void throw_if_abandoned(const std::stop_token& stop) {
  throw_if_stop_requested();
  if (stop.stop_requested()) {
    throw Stopped("the data is no longer needed");
  }
}

std::unique_ptr<FileLock> lock_stream(const fs::path& folder, const std::stop_token& stop) {
  constexpr std::chrono::milliseconds kPatience(200);
  std::unique_ptr<FileLock> lock;
  while (lock == nullptr) {
    throw_if_abandoned(stop);
    lock = FileLock::try_lock(folder / kStreamLockName, kPatience);
  }
  return lock;
}

class StoppableReader final : public DocumentReader {
 public:
  StoppableReader(std::unique_ptr<DocumentReader> documents, std::stop_token stop)
      : documents_(std::move(documents)), stop_(std::move(stop)) {}

  bool next(DocumentPart& part) override {
    throw_if_abandoned(stop_);
    return documents_->next(part);
  }
  [[nodiscard]] std::vector<std::string> warnings() const override { return documents_->warnings(); }

 private:
  std::unique_ptr<DocumentReader> documents_;
  std::stop_token stop_;
};

std::string key_name(std::uint64_t key) {
  return fmt::format("{:016x}", key);
}

}  // namespace

FileStream::FileStream(StreamOptions options, const Tokenizer& tokenizer, const Revisions& pinned)
    : options_(std::move(options)), tokenizer_(&tokenizer), files_(list_sources(options_.sources, pinned)) {
  for (const ListedFile& listed : files_) {
    if (listed.file.kind == SourceKind::kTokenShard) {
      fail_usage("{} holds tokens, which are memory-mapped where they are: leave out dataset.streaming",
                 listed.file.path.string());
    }
  }
  const SourceOptions& sources = options_.sources;
  const std::string identity = fmt::format("{} {} {} {:x}", sources.paths, sources.subset, sources.split, tokenizer.hash());
  folder_ = options_.cache_folder / ("stream-" + key_name(xxh64(identity)));
}

Revisions FileStream::revisions() const {
  Revisions revisions;
  for (const ListedFile& listed : files_) {
    if (listed.hub != nullptr) {
      revisions[listed.hub->path()] = listed.hub->commit();
    }
  }
  return revisions;
}

std::shared_ptr<const FileStream> FileStream::at(const Revisions& pinned) const {
  return std::make_shared<const FileStream>(options_, *tokenizer_, pinned);
}

std::string FileStream::description() const {
  std::uint64_t bytes = 0;
  StreamWindow all;
  for (const ListedFile& listed : files_) {
    bytes += listed.file.size;
    all.push_back(all.size());
  }
  return fmt::format("a stream of {} files, {} (hash {:016x}), in windows of {}", files_.size(), bytes_text(bytes),
                     xxh64(identity_of({all})), bytes_text(options_.window_bytes));
}

std::string FileStream::identity_of(const std::vector<StreamWindow>& windows) const {
  const SourceOptions& sources = options_.sources;
  std::string identity = fmt::format("{} {} {}", sources.text_field, sources.document_start, options_.window_bytes);
  for (const ListedFile& listed : files_) {
    identity += " " + listed.file.path.filename().string();
  }
  for (const StreamWindow& window : windows) {
    identity += ';';
    for (const std::size_t index : window) {
      identity += fmt::format(" {} {} {}", index, files_[index].file.size, files_[index].checksum);
    }
  }
  return identity;
}

bool FileStream::reads(const SourceFile& file) const {
  return std::ranges::any_of(files_, [&file](const ListedFile& listed) {
    if (listed.file.size != file.size) {
      return false;
    }
    return listed.hub != nullptr ? listed.file.path.filename() == file.path.filename()
                                 : fs::equivalent(listed.file.path, file.path);
  });
}

std::vector<StreamWindow> FileStream::windows(std::optional<std::uint64_t> shuffle_key) const {
  const Permutation order = shuffle_key ? Permutation(*shuffle_key, std::ssize(files_)) : Permutation();
  std::uint64_t left = 0;
  for (const ListedFile& listed : files_) {
    left += listed.file.size;
  }
  std::vector<StreamWindow> windows(1);
  std::uint64_t bytes = 0;
  for (std::int64_t i = 0; i < std::ssize(files_); ++i) {
    const std::size_t doublings = std::min(windows.size() - 1, kMostDoublings);
    const bool is_full = bytes >= std::min(options_.window_bytes, kFirstWindowBytes << doublings) ||
                         windows.back().size() >= kFirstWindowFiles << doublings;
    if (is_full && bytes > 0 && left > bytes / 4) {  // a small rest, which may hold no document, joins the last window
      windows.emplace_back();
      bytes = 0;
    }
    const auto index = static_cast<std::size_t>(order(i));
    windows.back().push_back(index);
    bytes += files_[index].file.size;
    left -= files_[index].file.size;
  }
  return windows;
}

std::uint64_t FileStream::key_of(const StreamWindow& window) const {
  std::vector<SourceFile> files;
  for (const std::size_t index : window) {
    files.push_back(files_[index].file);  // on the hub, its path has the commit
  }
  return tokens_key(files, options_.sources, *tokenizer_);
}

std::string FileStream::name_of(const StreamWindow& window) const {
  const std::string first = files_[window.front()].file.path.filename().string();
  return window.size() == 1 ? first : fmt::format("{} and {} more files", first, window.size() - 1);
}

// A process that reads an evicted window keeps its mapping.
void FileStream::evict(const Request& request) const {
  std::set<std::string> kept = {kStreamLockName, key_name(key_of(request.window))};
  for (const StreamWindow& window : request.neighbors) {
    kept.insert(key_name(key_of(window)));
  }
  for (const std::string& name : names_in(folder_)) {
    if (!kept.contains(name.substr(0, name.find('.')))) {
      fs::remove_all(folder_ / name);
    }
  }
}

std::vector<SourceFile> FileStream::fetch(const StreamWindow& window, const fs::path& folder, const std::stop_token& stop) const {
  std::vector<SourceFile> files;
  for (const std::size_t index : window) {
    const ListedFile& listed = files_[index];
    if (listed.file.size == 0) {
      continue;  // has no documents, though most formats would call it corrupt
    }
    SourceFile& file = files.emplace_back(listed.file);
    if (listed.hub != nullptr) {
      file.path = listed.hub->fetch(file.path, folder / std::to_string(index) / file.path.filename(), stop);
    }
  }
  return files;
}

std::shared_ptr<const TokenCorpus> FileStream::open(const Request& request, const std::stop_token& stop) const {
  const std::uint64_t key = key_of(request.window);
  const fs::path path = folder_ / (key_name(key) + ".tokens");
  auto tokens = find_tokens(path, key, options_.sources);
  if (tokens == nullptr) {
    prepare_cache(options_.cache_folder);
    make_folder(folder_);
    const auto lock = lock_stream(folder_, stop);  // one rank prepares the window, and the others find it
    tokens = find_tokens(path, key, options_.sources);
    if (tokens == nullptr) {
      evict(request);
      const fs::path downloads = fs::path(path).replace_extension(".downloads");
      const std::vector<SourceFile> files = fetch(request.window, downloads, stop);
      StoppableReader documents(open_documents(files, options_.sources), stop);
      const int spare_threads = static_cast<int>(std::max(1U, std::thread::hardware_concurrency() / 4));
      tokens = write_tokens(path, key, documents, options_.sources, *tokenizer_, request.is_urgent ? 0 : spare_threads);
      fs::remove_all(downloads);
    }
  }
  std::vector<std::unique_ptr<const TokenFile>> files;
  files.push_back(std::move(tokens));
  return std::make_shared<const TokenCorpus>(name_of(request.window), tokenizer_->vocab_size(), std::move(files));
}

}  // namespace rhea
