// Identifies a dataset by its tokens. A data position covers only the lengths and loss masks of the documents.
#pragma once

#include "rhea/data/loader/data_loader.h"

#include <cstdint>
#include <span>
#include <string>

namespace rhea {

// Hashes the token ids; beyond 2^28 tokens, those of evenly spaced documents.
std::uint64_t hash_of_tokens(const Corpora& corpora);

// A key of DataPosition::revisions, whose value tells apart datasets with documents of the same lengths.
inline constexpr const char* kTokenSamples = "token samples";

// Returns a hash of a few tokens for each corpus, with spaces between them.
std::string token_samples(const Corpora& corpora);

// Hashes the values of dataset.columns; 0: no document has any.
std::uint64_t hash_of_columns(const Corpora& corpora);

// Returns the document_hash() that a document with these ids has in the token cache.
std::uint64_t hash_of_ids(std::span<const std::int32_t> ids, std::int64_t vocab_size);

}  // namespace rhea
