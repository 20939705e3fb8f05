// The tokens of a stream's windows, in a folder that all ranks and runs with the same order of data share:
//
//   KEY.tokens       a window
//   KEY.downloads/   its whole files, until they are tokenized
//   KEY.ID.pin       locked by a process that needs the window. Windows without a locked pin are evicted
//   write.lock       held while a window is prepared
//   reader.lock      held by the process that has large files open, and so should prepare the next window
#pragma once

#include "rhea/core/file_lock.h"
#include "rhea/data/streaming/window_reader.h"
#include "rhea/data/token_files/token_corpus.h"

#include <list>
#include <mutex>

namespace rhea {

class WindowCache {
 public:
  // The stream must outlive the cache. `seed` is that of the shuffle, if any.
  WindowCache(const FileStream& stream, std::optional<std::uint64_t> seed);

  // Keeps the window from eviction until four others have been pinned: slower ranks and the last checkpoint may need it.
  // Call it before open(), from one thread at a time.
  void pin(const StreamWindow& window);

  // Returns the window's documents, and prepares them if no process has. Returns null if its slices lie within records that
  // later windows complete. Any thread may call it.
  std::shared_ptr<const TokenCorpus> open(const StreamWindow& window, WindowWork& work);

  // Says how far open() is. Any thread may call it.
  [[nodiscard]] std::string progress_of(const StreamWindow& window, const WindowWork& work) const;

 private:
  struct Pin {
    std::uint64_t key = 0;
    std::unique_ptr<FileLock> lock;
  };

  [[nodiscard]] std::uint64_t key_of(const StreamWindow& window) const;
  [[nodiscard]] std::filesystem::path path_of(std::uint64_t key, std::string_view extension) const;
  void defer_to_reader(std::uint64_t key, const WindowWork& work);
  std::unique_ptr<const TokenFile> prepare(const StreamWindow& window, std::uint64_t key, WindowWork& work);

  const FileStream* stream_;
  std::filesystem::path folder_;
  std::string pin_extension_;
  std::list<Pin> pins_;  // the oldest first
  std::mutex mutex_;     // for the members below
  OpenSliceReaders readers_;
  std::unique_ptr<FileLock> reader_lock_;
};

struct StreamPreview {
  std::shared_ptr<const TokenCorpus> corpus;
  std::size_t files = 0;
  bool has_whole_files = true;
};

// Returns the first window with documents, in file order.
StreamPreview preview_stream(const FileStream& stream);

}  // namespace rhea
