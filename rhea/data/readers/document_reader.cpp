#include "rhea/data/readers/document_reader.h"

#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/passages.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/sample_formats/logs/batch_files.h"
#include "rhea/data/sample_formats/sample_format.h"

#include <algorithm>
#include <vector>

namespace rhea {
namespace {

class FilesReader : public DocumentReader {
 public:
  FilesReader(std::span<const SourceFile> files, const SourceOptions& options, const ReadOptions& rules,
              std::int64_t passage_bytes)
      : files_(files.begin(), files.end()), options_(options), rules_(rules), passage_bytes_(passage_bytes) {}

  bool next(DocumentPart& part) override {
    while (reader_ == nullptr || !reader_->next(part)) {
      close_file();
      if (opened_ == files_.size()) {
        return false;
      }
      const SourceFile& file = files_[opened_++];
      reader_ = is_records(file.kind) ? open_rows(file) : open_text(file, options_.document_start);
      if (passage_bytes_ > 0 && options_.document_start.empty() && needs_passages(file, corpus_bytes_)) {
        reader_ = cut_into_passages(std::move(reader_), std::min(passage_bytes_, choose_passage_bytes(corpus_bytes_)));
      }
    }
    return true;
  }

  std::vector<std::string> warnings() const override { return warnings_; }

 private:
  std::unique_ptr<DocumentReader> open_rows(const SourceFile& file) {
    return open_text_field(file, options_, rules_, [&](const std::string& column) {
      auto records = open_records(file, column, rules_, table_options_of(options_));
      if (options_.format == nullptr) {
        return records;
      }
      return with_pictures(batches_.joined(file, std::move(records)), rules_);
    });
  }

  void close_file() {
    if (const auto reader = std::move(reader_)) {
      const std::vector<std::string> added = reader->warnings();
      warnings_.insert(warnings_.end(), added.begin(), added.end());
    }
  }

  std::vector<std::string> warnings_;
  std::vector<SourceFile> files_;
  SourceOptions options_;
  ReadOptions rules_;
  std::int64_t passage_bytes_;
  std::uint64_t corpus_bytes_ = total_bytes(files_);
  BatchJoin batches_{files_};
  std::size_t opened_ = 0;
  std::unique_ptr<DocumentReader> reader_;
};

}  // namespace

std::unique_ptr<DocumentReader> open_documents(std::span<const SourceFile> files, const SourceOptions& options,
                                               const ReadOptions& rules, std::int64_t passage_bytes) {
  return std::make_unique<FilesReader>(files, options, rules, passage_bytes);
}

void skip_documents(DocumentReader& reader, std::int64_t count) {
  DocumentPart part;
  while (count > 0 && reader.next(part)) {
    count -= part.ends_document ? 1 : 0;
  }
}

}  // namespace rhea
