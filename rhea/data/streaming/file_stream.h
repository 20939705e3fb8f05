// A text dataset whose files are fetched and tokenized a window at a time, so that training starts before all are read.
//
// window_plan.h cuts the files into windows, window_reader.h reads their documents, and window_cache.h keeps their tokens.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/data/files/find_sources.h"

namespace rhea {

class Tokenizer;

struct StreamOptions {
  SourceOptions sources;
  std::filesystem::path cache_folder;
  std::uint64_t window_bytes = 0;  // of files as they are stored
  ReadOptions rules = {};
};

// The records that belong to the stored bytes [begin, end) of a file; slice_reader.h says which these are.
struct FileSlice {
  std::size_t file = 0;  // index in the stream
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
};

// Files are cut at multiples of this. Saved positions depend on it.
inline constexpr std::uint64_t kSliceAlignment = 256 << 10;

using StreamWindow = std::vector<FileSlice>;  // at most one of each file

// Immutable; any thread may call it.
class FileStream {
 public:
  // Lists the files without reading them. The tokenizer must outlive the stream. Throws UsageError for files of tokens.
  FileStream(StreamOptions options, const Tokenizer& tokenizer, const Revisions& pinned = {});

  [[nodiscard]] const StreamOptions& options() const { return options_; }
  [[nodiscard]] const Tokenizer& tokenizer() const { return *tokenizer_; }
  [[nodiscard]] const std::vector<ListedFile>& files() const { return files_; }
  [[nodiscard]] bool may_slice(std::size_t file) const;
  [[nodiscard]] bool ends_file(const FileSlice& slice) const { return slice.end == files_[slice.file].file.size; }
  [[nodiscard]] bool is_whole(const FileSlice& slice) const { return slice.begin == 0 && ends_file(slice); }
  [[nodiscard]] std::string name_of(const StreamWindow& window) const;

  // Returns the commit of each path on the hub, and how windows are cut.
  [[nodiscard]] Revisions revisions() const;
  // Returns the stream of the same paths at the revisions of a saved position.
  [[nodiscard]] std::shared_ptr<const FileStream> at(const Revisions& pinned) const;
  // Returns what the documents and their order depend on. It names no local path.
  [[nodiscard]] std::string description() const;
  // Returns the settings, all file names, and the sizes and checksums of the files in these windows.
  [[nodiscard]] std::string identity_of(const std::vector<StreamWindow>& windows) const;

  // Tells whether the stream reads this local file. A file on the hub is compared by name and size.
  [[nodiscard]] bool reads(const SourceFile& file) const;

 private:
  StreamOptions options_;
  const Tokenizer* tokenizer_;
  std::vector<ListedFile> files_;
  bool slices_files_ = true;
};

using FileStreams = std::vector<std::shared_ptr<const FileStream>>;

}  // namespace rhea
