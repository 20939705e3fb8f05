#include "rhea/data/streaming/window_reader.h"

#include "rhea/hub/hub.h"

#include <algorithm>

namespace rhea {
namespace {

class WindowDocuments final : public DocumentReader {
 public:
  WindowDocuments(const FileStream& stream, const StreamWindow& window, std::filesystem::path downloads, OpenSliceReaders& open,
                  WindowWork& work)
      : stream_(&stream), slices_(window), downloads_(std::move(downloads)), open_(&open), work_(&work) {}

  bool next(DocumentPart& part) override {
    work_->throw_if_stopped();
    for (; !slices_.empty(); slices_ = slices_.subspan(1)) {
      const FileSlice& slice = slices_.front();
      if (slice.end == 0) {
        continue;  // an empty file has no documents, though most formats would call it corrupt
      }
      DocumentReader& reader = stream_->is_whole(slice) ? whole_reader(slice.file) : slice_reader(slice);
      if (reader.next(part)) {
        work_->documents += part.ends_document ? 1 : 0;
        return true;
      }
      const std::vector<std::string> added = reader.warnings();
      warnings_.insert(warnings_.end(), added.begin(), added.end());
      if (!stream_->ends_file(slice)) {
        (*open_)[slice.file] = std::move(sliced_);
      }
      sliced_.reset();
      whole_.reset();
    }
    return false;
  }

  [[nodiscard]] std::vector<std::string> warnings() const override { return warnings_; }

 private:
  DocumentReader& whole_reader(std::size_t index) {
    if (whole_ == nullptr) {
      const ListedFile& listed = stream_->files()[index];
      SourceFile file = listed.file;
      if (listed.hub != nullptr) {
        file.path =
            listed.hub->fetch(file.path, downloads_ / std::to_string(index) / file.path.filename(), work_->stop.get_token());
      }
      whole_ = open_documents({&file, 1}, stream_->options().sources, stream_->options().rules);
    }
    return *whole_;
  }

  // Takes the reader out of `open_`, so that one that throws is not used again.
  DocumentReader& slice_reader(const FileSlice& slice) {
    if (sliced_ == nullptr) {
      const auto kept = open_->extract(slice.file);
      sliced_ = kept && kept.mapped()->can_reach(slice) ? std::move(kept.mapped()) : open_slice_reader(*stream_, slice.file);
      sliced_->select(slice, *work_);
    }
    return *sliced_;
  }

  const FileStream* stream_;
  std::span<const FileSlice> slices_;  // that are left
  std::filesystem::path downloads_;
  OpenSliceReaders* open_;
  WindowWork* work_;
  std::unique_ptr<DocumentReader> whole_;
  std::unique_ptr<SliceReader> sliced_;
  std::vector<std::string> warnings_;
};

}  // namespace

std::unique_ptr<DocumentReader> open_window_documents(const FileStream& stream, const StreamWindow& window,
                                                      std::filesystem::path downloads, OpenSliceReaders& open, WindowWork& work) {
  constexpr std::size_t kMostOpenFiles = 8;  // more than there are lanes: the rest were finished by other processes
  if (open.size() > kMostOpenFiles) {
    std::erase_if(open, [&window](const auto& entry) { return std::ranges::count(window, entry.first, &FileSlice::file) == 0; });
  }
  return std::make_unique<WindowDocuments>(stream, window, std::move(downloads), open, work);
}

}  // namespace rhea
