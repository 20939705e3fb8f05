#include "rhea/data/readers/document_reader.h"

#include <vector>

namespace rhea {
namespace {

class FilesReader : public DocumentReader {
 public:
  FilesReader(std::span<const SourceFile> files, const SourceOptions& options, ReaderVersion version)
      : files_(files.begin(), files.end()), options_(options), version_(version) {}

  bool next(DocumentPart& part) override {
    part.columns = "{}";  // readers of text set neither
    part.weight = 1;
    while (reader_ == nullptr || !reader_->next(part)) {
      close_file();
      if (opened_ == files_.size()) {
        return false;
      }
      const SourceFile& file = files_[opened_++];
      reader_ = is_records(file.kind) ? open_text_field(file, options_, version_) : open_text(file, options_.document_start);
    }
    return true;
  }

  std::vector<std::string> warnings() const override { return warnings_; }

 private:
  void close_file() {
    if (const auto reader = std::move(reader_)) {
      const std::vector<std::string> added = reader->warnings();
      warnings_.insert(warnings_.end(), added.begin(), added.end());
    }
  }

  std::vector<std::string> warnings_;
  std::vector<SourceFile> files_;
  SourceOptions options_;
  ReaderVersion version_;
  std::size_t opened_ = 0;
  std::unique_ptr<DocumentReader> reader_;
};

}  // namespace

std::unique_ptr<DocumentReader> open_documents(std::span<const SourceFile> files, const SourceOptions& options,
                                               ReaderVersion version) {
  return std::make_unique<FilesReader>(files, options, version);
}

void skip_documents(DocumentReader& reader, std::int64_t count) {
  DocumentPart part;
  while (count > 0 && reader.next(part)) {
    count -= part.ends_document ? 1 : 0;
  }
}

}  // namespace rhea
