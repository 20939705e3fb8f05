// One mapped file of tokens, and where its documents begin and end.
//
// The token cache's own format, all numbers little-endian:
//
//   tokens     num_tokens x bytes_per_token (2 or 4), then zeros up to a multiple of 8 bytes
//   bounds     (num_documents + 1) x uint64: document i is tokens [bounds[i], bounds[i + 1]), none is empty
//   targets    only if num_targets < num_tokens: one bit a token, the lowest of a byte first, 1 where the token is a
//              target to train on, 0 where it is only read; then zero bits up to a multiple of 8 bytes
//   trailer    TokenFileTrailer, 96 bytes
//
// Reading a document verifies its part of the file (block_checksums.h).
#pragma once

#include "rhea/core/files.h"
#include "rhea/core/random.h"
#include "rhea/data/cache/index_cache.h"
#include "rhea/data/token_files/block_checksums.h"
#include "rhea/data/token_files/document_columns.h"
#include "rhea/data/token_files/token_corpus.h"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <span>
#include <vector>

namespace rhea {

static_assert(std::endian::native == std::endian::little, "token files are mapped as they are");

struct TokenFileTrailer {
  std::array<char, 8> magic = {'R', 'H', 'E', 'A', 'T', 'O', 'K', 'S'};
  std::uint32_t version = 3;
  std::uint32_t bytes_per_token = 0;
  std::uint64_t num_tokens = 0;
  std::uint64_t num_documents = 0;
  std::uint64_t key = 0;  // a hash of what the file was made of
  std::uint64_t bounds_hash = 0;
  std::uint64_t num_targets = 0;
  std::uint64_t targets_hash = 0;                                                   // of their section; 0 without one
  std::uint64_t changed_texts = 0, rows_without_target = 0, rows_without_mask = 0;  // EncodingReport
  std::uint64_t hash = 0;                                                           // of the trailer before this field

  std::uint64_t own_hash() const { return hash_name({reinterpret_cast<const char*>(this), offsetof(TokenFileTrailer, hash)}); }
};
static_assert(sizeof(TokenFileTrailer) == 96);

inline std::uint32_t cached_token_bytes(std::int64_t vocab_size) {
  return vocab_size <= 65536 ? 2 : 4;
}

inline std::uint64_t padded_to_8(std::uint64_t bytes) {
  return (bytes + 7) / 8 * 8;
}

class TokenFile {
 public:
  // A file of the token cache. Throws Error saying what is broken, or that it has another key.
  // `cache` stands for the file, and remembers that its bounds and targets were verified.
  TokenFile(const std::filesystem::path& path, std::uint64_t key, DocumentColumns columns = {}, const IndexCache& cache = {});

  // Another program's file (llmc_shard.h, megatron.h), whose tokens begin at byte `first`. Calls find_bounds() unless `cache` has
  // the result: document i is tokens [bounds[2 i], bounds[2 i + 1]), and none is empty.
  TokenFile(const std::filesystem::path& path, std::unique_ptr<const MappedFile> file, std::size_t first,
            std::size_t bytes_per_token, const IndexCache& cache, const IndexCache::Build& find_bounds);

  // Acts as the cache's file whose document i is the one token i, with that file's fingerprint, but maps nothing.
  TokenFile(std::int32_t indices, const IndexCache& cache);

  [[nodiscard]] bool holds_indices() const { return mapped_ == nullptr; }
  std::int64_t num_documents() const { return num_documents_; }
  std::int64_t num_tokens() const { return num_tokens_; }  // in documents
  std::int64_t num_targets() const { return num_targets_; }
  std::uint64_t fingerprint() const { return fingerprint_; }
  const EncodingReport& report() const { return report_; }
  std::int64_t length(std::int64_t document) const { return extent_of(document).length; }
  TokenSpan tokens(std::int64_t document) const;
  TargetSpan targets(std::int64_t document) const;
  const DocumentColumns& columns() const { return columns_; }

 private:
  struct Extent {
    std::int64_t first = 0;
    std::int64_t length = 0;
  };
  Extent extent_of(std::int64_t document) const;
  void verify(const TokenFileTrailer& trailer, const IndexCache& cache) const;

  std::string name_;
  std::unique_ptr<const MappedFile> mapped_;
  BlockVerifier verifier_;
  const std::byte* first_token_;
  std::size_t bytes_per_token_ = 0;
  std::int64_t stored_tokens_ = 0;             // separators included
  std::span<const std::int64_t> bounds_;       // of a file of the token cache
  IndexArray index_;                           // of another program's file: its bounds, num_tokens_ and fingerprint_
  const std::uint8_t* target_bits_ = nullptr;  // null: every token is a target
  std::int64_t num_documents_ = 0, num_tokens_ = 0, num_targets_ = 0;
  std::uint64_t fingerprint_ = 0;
  EncodingReport report_;
  DocumentColumns columns_;
};

// Writes the cache's format front to back. Nothing counts as written before close() has returned.
class TokenFileWriter : public TokenWriter {
 public:
  TokenFileWriter(const std::filesystem::path& path, std::int64_t vocab_size, std::uint64_t key);
  void append(std::span<const std::int32_t> ids, std::span<const std::uint8_t> targets) override;
  void end_document() override;  // an empty one is left out
  void close(const EncodingReport& report = {});

 private:
  void append_targets(std::size_t count, std::span<const std::uint8_t> targets);

  FileWriter file_;
  std::uint32_t bytes_per_token_;
  std::uint64_t key_;
  std::uint64_t num_tokens_ = 0, num_targets_ = 0;
  std::vector<std::uint64_t> bounds_ = {0};
  std::vector<std::uint8_t> target_bits_;  // empty as long as every token is a target
  std::vector<std::uint16_t> narrow_;
};

}  // namespace rhea
