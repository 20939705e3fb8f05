// The weight, the prompt hashes and the kept columns of each document of a token file, in a file beside it.
//
// The file has a line per document: the weight, the hashes and a JSON object, with spaces between them.
#pragma once

#include "rhea/core/files.h"
#include "rhea/data/sample_formats/prompt_hashes.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>
#include <vector>

namespace rhea {

class DocumentColumns {
 public:
  DocumentColumns() = default;  // each document has no columns and the weight 1
  // Maps the file. Throws Error if it is missing or corrupt.
  DocumentColumns(const std::filesystem::path& path, bool is_weighted);

  [[nodiscard]] bool fits(std::int64_t documents) const { return file_ == nullptr || std::ssize(entries_) == documents; }
  [[nodiscard]] bool is_weighted() const { return is_weighted_; }
  [[nodiscard]] std::uint64_t hash_of_weights() const;
  [[nodiscard]] std::string_view columns(std::int64_t document) const { return file_ ? entries_[document].columns : "{}"; }
  [[nodiscard]] double weight(std::int64_t document) const { return file_ ? entries_[document].weight : 1; }
  [[nodiscard]] const PromptHashes& hashes(std::int64_t document) const { return file_ ? entries_[document].hashes : no_hashes_; }

 private:
  struct Entry {
    std::string_view columns;
    double weight = 1;
    PromptHashes hashes;
  };

  std::unique_ptr<const MappedFile> file_;
  std::vector<Entry> entries_;
  PromptHashes no_hashes_;
  bool is_weighted_ = false;
};

class DocumentColumnsWriter {
 public:
  explicit DocumentColumnsWriter(const std::filesystem::path& path) : file_(path) {}
  void add(std::string_view columns, double weight, const PromptHashes& hashes);
  void close() { file_.close(); }

 private:
  FileWriter file_;
};

}  // namespace rhea
