#include "rhea/data/loader/token_hash.h"

#include "rhea/core/hash.h"
#include "rhea/data/token_files/token_file.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// Hashing them in blocks is many times faster than one at a time.
template <class Id>
void hash_spaced_indices(std::int64_t count, std::int64_t stride, Xxh64& hash) {
  constexpr std::int64_t kBlock = 4096;
  std::array<Id, kBlock> ids{};
  for (std::int64_t first = 0; first < count; first += kBlock * stride) {
    for (std::int64_t i = 0; i < kBlock; ++i) {
      ids[i] = static_cast<Id>(first + (i * stride));
    }
    hash.update(ids.data(), sizeof(Id) * std::min(kBlock, (count - first + stride - 1) / stride));
  }
}

std::uint64_t hash_spaced_documents(const Corpora& corpora) {
  constexpr std::int64_t kMostTokens = std::int64_t{1} << 28;
  Xxh64 hash;
  const auto add = [&hash](const auto& ids) { hash.update(ids.data(), ids.size_bytes()); };
  for (const auto& corpus : corpora) {
    const std::int64_t stride = 1 + (corpus->num_tokens() / kMostTokens);
    if (corpus->holds_indices()) {
      const bool is_narrow = cached_token_bytes(corpus->vocab_size()) == 2;
      const auto add_all = is_narrow ? hash_spaced_indices<std::uint16_t> : hash_spaced_indices<std::uint32_t>;
      add_all(corpus->num_documents(), stride, hash);
      continue;
    }
    for (std::int64_t i = 0; i < corpus->num_documents(); i += stride) {
      std::visit(add, corpus->tokens(i).ids());
    }
  }
  return hash.digest();
}

std::uint64_t hash_all_columns(const Corpora& corpora) {
  Xxh64 hash;
  bool has_columns = false;
  for (const auto& corpus : corpora) {
    for (std::int64_t i = 0; i < corpus->num_documents(); ++i) {
      const std::string_view columns = corpus->columns(i);
      has_columns = has_columns || columns != "{}";
      hash.update(columns.data(), columns.size());
    }
  }
  return has_columns ? hash.digest() : 0;
}

std::uint64_t hash_of_sample(const TokenCorpus& corpus) {
  constexpr std::int64_t kDocuments = 8;
  constexpr std::size_t kTokens = 1024;
  Xxh64 hash;
  const auto add = [&hash](const auto& ids) {
    hash.update(ids.data(), ids.first(std::min(ids.size(), std::size_t{kTokens})).size_bytes());
  };
  for (std::int64_t i = 0; i < kDocuments; ++i) {
    std::visit(add, corpus.tokens(i * corpus.num_documents() / kDocuments).ids());
  }
  return hash.digest();
}

}  // namespace

std::string token_samples(const Corpora& corpora) {
  std::vector<std::uint64_t> hashes;
  for (const auto& corpus : corpora) {
    hashes.push_back(hash_of_sample(*corpus));
  }
  return fmt::format("{:016x}", fmt::join(hashes, " "));
}

std::uint64_t hash_of_columns(const Corpora& corpora) {
  if (std::ranges::all_of(corpora, &TokenCorpus::holds_indices)) {
    return 0;
  }
  const IndexCache cache = IndexCache::of_all(corpora, &TokenCorpus::index_cache);
  return cache.value("columns", [&corpora] { return hash_all_columns(corpora); });
}

std::uint64_t hash_of_tokens(const Corpora& corpora) {
  const IndexCache cache = IndexCache::of_all(corpora, &TokenCorpus::index_cache);
  return cache.value("hash", [&corpora] { return hash_spaced_documents(corpora); });
}

std::uint64_t hash_of_ids(std::span<const std::int32_t> ids, std::int64_t vocab_size) {
  Xxh64 hash;
  for (const std::int32_t id : ids) {
    hash.update(&id, cached_token_bytes(vocab_size));  // little-endian
  }
  return hash.digest();
}

}  // namespace rhea
