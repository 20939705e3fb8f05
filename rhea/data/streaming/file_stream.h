// A text dataset whose files are fetched and tokenized a window at a time, so that training starts before all are read.
//
// Each epoch takes the files in its own shuffled order, and cuts that order into windows. The first windows are small, and each
// is twice as large as the one before, up to a limit. A window has at least one file. The cache holds the tokens of four windows
// at most, and the downloads of one.
#pragma once

#include "rhea/data/files/find_sources.h"
#include "rhea/data/token_files/token_corpus.h"

#include <stop_token>

namespace rhea {

class Tokenizer;

struct StreamOptions {
  SourceOptions sources;
  std::filesystem::path cache_folder;
  std::uint64_t window_bytes = 0;  // of files as they are stored
};

using StreamWindow = std::vector<std::size_t>;  // indices of files

// Immutable; any thread may call it.
class FileStream {
 public:
  // Lists the files without reading them. The tokenizer must outlive the stream. Throws UsageError for files of tokens.
  FileStream(StreamOptions options, const Tokenizer& tokenizer, const Revisions& pinned = {});

  // Returns the commit of each path on the hub.
  [[nodiscard]] Revisions revisions() const;
  // Returns the stream of the same paths at these commits.
  [[nodiscard]] std::shared_ptr<const FileStream> at(const Revisions& pinned) const;
  // Returns what the documents and their order depend on. It names no local path.
  [[nodiscard]] std::string description() const;
  // Returns the settings, all file names, and the sizes and checksums of the files in these windows.
  [[nodiscard]] std::string identity_of(const std::vector<StreamWindow>& windows) const;

  // Tells whether the stream reads this local file. A file on the hub is compared by name and size.
  [[nodiscard]] bool reads(const SourceFile& file) const;

  // Without a key, the files stay sorted.
  [[nodiscard]] std::vector<StreamWindow> windows(std::optional<std::uint64_t> shuffle_key) const;

  struct Request {
    StreamWindow window;
    std::vector<StreamWindow> neighbors;  // whose tokens stay in the cache
    bool is_urgent = false;               // training waits, so all cores may tokenize
  };
  // Returns the window's documents, from the cache if it has them. Throws Stopped once `stop` is requested.
  [[nodiscard]] std::shared_ptr<const TokenCorpus> open(const Request& request, const std::stop_token& stop) const;

 private:
  [[nodiscard]] std::uint64_t key_of(const StreamWindow& window) const;
  [[nodiscard]] std::string name_of(const StreamWindow& window) const;
  void evict(const Request& request) const;
  [[nodiscard]] std::vector<SourceFile> fetch(const StreamWindow& window, const std::filesystem::path& folder,
                                              const std::stop_token& stop) const;

  StreamOptions options_;
  const Tokenizer* tokenizer_;
  std::vector<ListedFile> files_;
  std::filesystem::path folder_;
};

using FileStreams = std::vector<std::shared_ptr<const FileStream>>;

}  // namespace rhea
