// An immutable array of int64, in memory or mapped from a file. Any thread may read.
//
// The file consists of blocks of 4,096 bytes: 511 little-endian numbers and a checksum. The array is followed by zeros, and the
// last number of the last block is its size. A block is verified when it is first read, so opening reads one block only.
#pragma once

#include "rhea/core/files.h"

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <span>
#include <vector>

namespace rhea {

class IndexArray {
 public:
  IndexArray() = default;
  explicit IndexArray(std::vector<std::int64_t> numbers);
  // Maps the file. Throws Error if it is missing, truncated, or was written under another name.
  static IndexArray map(const std::filesystem::path& path);
  // Writes the file atomically.
  static void write(const std::filesystem::path& path, std::span<const std::int64_t> numbers);

  [[nodiscard]] std::int64_t size() const { return size_; }
  // Throws Error for a corrupt block, and removes the file so that the next start writes it again.
  std::int64_t operator[](std::int64_t i) const { return file_ == nullptr ? numbers_[i] : read(i); }

 private:
  [[nodiscard]] std::int64_t read(std::int64_t i) const;

  std::int64_t size_ = 0;
  std::vector<std::int64_t> numbers_;  // without a file
  std::filesystem::path path_;
  std::unique_ptr<const MappedFile> file_;
  mutable std::vector<std::atomic<bool>> is_verified_;  // of each block
};

}  // namespace rhea
