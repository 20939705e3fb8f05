#include "rhea/data/streaming/file_stream.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/storage.h"
#include "rhea/hub/hub.h"
#include "rhea/hub/progress.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A key of the revisions. A run that was saved without it keeps its windows of whole files.
constexpr const char* kWindowRevision = "stream windows";

}  // namespace

FileStream::FileStream(StreamOptions options, const Tokenizer& tokenizer, const Revisions& pinned)
    : options_(std::move(options)),
      tokenizer_(&tokenizer),
      files_(list_sources(options_.sources, pinned, /*names_stray_files=*/pinned.empty())) {
  for (const ListedFile& listed : files_) {
    if (listed.file.kind == SourceKind::kTokenShard) {
      fail_usage("{} holds tokens, which are memory-mapped where they are: leave out dataset.streaming",
                 listed.file.path.string());
    }
  }
}

bool FileStream::may_slice(std::size_t file) const {
  const SourceKind kind = files_[file].file.kind;
  return slices_files_ && is_records(kind) && kind != SourceKind::kArrow && kind != SourceKind::kXlsx;
}

Revisions FileStream::revisions() const {
  Revisions revisions;
  if (slices_files_) {
    revisions[kWindowRevision] = "slices";
  }
  for (const ListedFile& listed : files_) {
    if (listed.hub != nullptr) {
      revisions[listed.hub->path()] = listed.hub->commit();
    }
  }
  return revisions;
}

std::shared_ptr<const FileStream> FileStream::at(const Revisions& pinned) const {
  auto stream = std::make_shared<FileStream>(options_, *tokenizer_, pinned);
  stream->slices_files_ = pinned.contains(kWindowRevision);
  return stream;
}

std::string FileStream::description() const {
  std::uint64_t bytes = 0;
  StreamWindow all;
  for (const ListedFile& listed : files_) {
    bytes += listed.file.size;
    all.push_back({.file = all.size(), .end = listed.file.size});
  }
  return fmt::format("a stream of {} files, {} (hash {:016x}), in windows of {}", files_.size(), bytes_text(bytes),
                     xxh64(identity_of({all})), bytes_text(options_.window_bytes));
}

std::string FileStream::identity_of(const std::vector<StreamWindow>& windows) const {
  const SourceOptions& sources = options_.sources;
  // Stored runs hold the hash of this text.
  std::string identity = fmt::format("{} {} {} version 2", sources.text_field, sources.document_start, options_.window_bytes);
  for (const ListedFile& listed : files_) {
    identity += " " + listed.file.path.filename().string();
  }
  for (const StreamWindow& window : windows) {
    identity += ';';
    for (const FileSlice& slice : window) {
      const ListedFile& listed = files_[slice.file];
      // Only Parquet's slices depend on the rest of the file. In other formats, that may still be repaired.
      const std::uint64_t size = listed.file.kind == SourceKind::kParquet ? listed.file.size : slice.end;
      identity += fmt::format(" {} {} {}", slice.file, size, listed.checksum);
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
                                 : is_same_file(listed.file.path, file.path);
  });
}

std::string FileStream::name_of(const StreamWindow& window) const {
  const std::string first = files_[window.front().file].file.path.filename().string();
  return window.size() == 1 ? first : fmt::format("{} and {} more files", first, window.size() - 1);
}

}  // namespace rhea
