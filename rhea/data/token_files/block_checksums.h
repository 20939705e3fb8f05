// Checksums for each 64 KiB of a file, so that a reader verifies only what it reads.
//
// They are an IndexArray of XXH64 values in a file of its own, which leaves the formats of tokens and shards as other programs
// expect them. A file without one is not verified.
#pragma once

#include "rhea/data/cache/index_array.h"

#include <mutex>

namespace rhea {

enum class ChecksummedFile : std::uint8_t {
  kCached,  // it can be made again, so a reader removes it when it finds a corrupt block
  kShard,
};

// Returns NAME.checksums. A shard's is hidden, so that it is not taken for data.
std::filesystem::path block_checksums_of(const std::filesystem::path& file, ChecksummedFile kind);

void write_block_checksums(const std::filesystem::path& file, const std::filesystem::path& checksums);

// Any thread may call it.
class BlockVerifier {
 public:
  // Reads nothing yet. `contents` is the mapped file.
  BlockVerifier(std::filesystem::path file, std::span<const std::byte> contents, ChecksummedFile kind);

  // Throws Error if any block is corrupt.
  void verify_all() const;
  // Verifies the blocks that hold this part of `contents`, unless that was done. Throws StorageError for a corrupt one, so that
  // no caller blames the data.
  void verify(const void* first, std::size_t bytes) const;

 private:
  void open() const;
  void verify_blocks(std::size_t offset, std::size_t bytes) const;
  [[noreturn]] void reject(std::string_view reason) const;

  std::filesystem::path file_;
  std::span<const std::byte> contents_;
  ChecksummedFile kind_;
  mutable std::mutex opening_;
  mutable std::atomic<bool> is_open_ = false;
  mutable IndexArray checksums_;
  mutable std::vector<std::atomic<bool>> is_verified_;  // of each block; empty without checksums
};

}  // namespace rhea
