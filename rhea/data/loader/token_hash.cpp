#include "rhea/data/loader/token_hash.h"

#include "rhea/core/hash.h"
#include "rhea/data/token_files/token_file.h"

namespace rhea {
namespace {

std::uint64_t hash_spaced_documents(const Corpora& corpora) {
  constexpr std::int64_t kMostTokens = std::int64_t{1} << 28;
  Xxh64 hash;
  const auto add = [&hash](const auto& ids) { hash.update(ids.data(), ids.size_bytes()); };
  for (const auto& corpus : corpora) {
    for (std::int64_t i = 0; i < corpus->num_documents(); i += 1 + corpus->num_tokens() / kMostTokens) {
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

}  // namespace

std::uint64_t hash_of_columns(const Corpora& corpora) {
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
