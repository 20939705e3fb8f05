// A data set as token ids: documents in a fixed order, mapped from files, never loaded as a whole.
//
// Immutable; any thread may read.
#pragma once

#include "rhea/data/cache/index_cache.h"
#include "rhea/data/token_files/token_writer.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace rhea {

// Token ids, as wide as they are stored.
class TokenSpan {
 public:
  using Ids = std::variant<std::span<const std::uint16_t>, std::span<const std::uint32_t>>;
  TokenSpan(const std::byte* first, std::int64_t count, std::size_t bytes_per_token);  // 2 or 4
  TokenSpan(std::uint32_t id, std::size_t bytes_per_token);  // internal: one id that no file has, which lives as long as the span
  const Ids& ids() const { return ids_; }
  // Copies ids [first, first + out.size()) widened.
  void copy(std::int64_t first, std::span<std::int64_t> out) const;

 private:
  Ids ids_;
  std::shared_ptr<const void> owned_;
};

// Which tokens of a document are targets to train on. The others, a user's turn for example, are only read.
class TargetSpan {
 public:
  // Token i of the document is bit first + i of `bits`; null: every token is a target.
  TargetSpan(const std::uint8_t* bits, std::int64_t first) : bits_(bits), first_(first) {}
  bool all() const { return bits_ == nullptr; }  // of the whole file
  bool operator[](std::int64_t i) const { return all() || (bits_[(first_ + i) / 8] >> ((first_ + i) % 8) & 1) != 0; }

 private:
  const std::uint8_t* bits_;
  std::int64_t first_;
};

struct PromptHashes;
class TokenFile;  // one mapped file of tokens with the bounds of its documents, token_file.h

class TokenCorpus {
 public:
  // `name` is what messages call it. Throws UsageError if there is no token at all, or no target.
  TokenCorpus(std::string name, std::int64_t vocab_size, std::vector<std::unique_ptr<const TokenFile>> files,
              const IndexCache& cache = {});
  TokenCorpus(const TokenCorpus&) = delete;
  TokenCorpus& operator=(const TokenCorpus&) = delete;
  ~TokenCorpus();

  const std::string& name() const { return name_; }
  std::int64_t num_documents() const { return first_document_.back(); }
  std::int64_t num_tokens() const { return num_tokens_; }
  std::int64_t vocab_size() const { return vocab_size_; }  // ids must be below it; whoever reads them checks
  std::int64_t length(std::int64_t document) const;        // in tokens, at least 1
  TokenSpan tokens(std::int64_t document) const;
  TargetSpan targets(std::int64_t document) const;
  // Returns the columns of the document's record that SourceOptions kept, as a JSON object.
  std::string_view columns(std::int64_t document) const;
  double weight(std::int64_t document) const;  // 1 without a weight column
  bool is_weighted() const;
  const PromptHashes& prompt_hashes(std::int64_t document) const;
  std::int64_t num_targets() const { return num_targets_; }
  std::uint64_t fingerprint() const { return fingerprint_; }      // of lengths and targets: tells whether a position fits
  const EncodingReport& report() const;                           // of text; of shards it is empty
  const IndexCache& index_cache() const { return index_cache_; }  // internal: for passes over all documents
  bool holds_indices() const;  // internal: document i is the one token i, so no pass needs to read it (token_cache.h)

 private:
  std::int64_t file_of(std::int64_t document) const;

  std::string name_;
  std::int64_t vocab_size_;
  std::vector<std::unique_ptr<const TokenFile>> files_;
  std::vector<std::int64_t> first_document_;  // [files + 1]
  std::int64_t num_tokens_ = 0, num_targets_ = 0;
  std::uint64_t fingerprint_ = 0;
  IndexCache index_cache_;
};

}  // namespace rhea
