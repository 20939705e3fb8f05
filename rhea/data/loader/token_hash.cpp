#include "rhea/data/loader/token_hash.h"

#include "rhea/core/hash.h"
#include "rhea/data/token_files/token_corpus.h"

namespace rhea {

std::uint64_t hash_of_tokens(const Corpora& corpora) {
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

}  // namespace rhea
