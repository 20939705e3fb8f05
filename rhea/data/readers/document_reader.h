// The documents of text files and of files of rows, one after the other. Where a format makes samples of rows, a document is the
// JSON of a row.
//
// Memory: a part of a document (about 4 MB) of a text file, else what record_reader.h says. One thread at a time.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/data/files/find_sources.h"

#include <memory>
#include <span>
#include <string>

namespace rhea {

// A document, or a part of one that is too large to be held in memory. Parts end before a space between words where they can:
// tokenizers cut there too, so the parts have the same tokens as the whole.
struct DocumentPart {
  std::string text;
  bool continues = false;  // the document of the part before
  bool ends_document = true;
  std::string place = {};      // of a row: "data.jsonl:12"; of text: its file
  std::uint64_t offset = 0;    // of text: where the part begins in the file, in decompressed bytes
  std::string columns = "{}";  // of a record: those that SourceOptions keeps, as a JSON object
  double weight = 1;
};

class DocumentReader {
 public:
  virtual ~DocumentReader() = default;
  // False when there is nothing left. Throws Error with file and line (or byte).
  virtual bool next(DocumentPart& part) = 0;
  // Returns what had to be guessed or skipped so far.
  virtual std::vector<std::string> warnings() const { return {}; }
};

// With `passage_bytes`, it cuts large text files as passages.h says.
std::unique_ptr<DocumentReader> open_documents(std::span<const SourceFile> files, const SourceOptions& options,
                                               const ReadOptions& rules = {}, std::int64_t passage_bytes = 0);

// What that opens for a file of text.
std::unique_ptr<DocumentReader> open_text(const SourceFile& file, const std::string& document_start);

// Skips documents, or all if there are fewer.
void skip_documents(DocumentReader& reader, std::int64_t count);

}  // namespace rhea
