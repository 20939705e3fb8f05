#pragma once

#include "rhea/data/token_files/token_corpus.h"

#include <unordered_map>

namespace rhea {

// Gives the items that are linked by pictures the smallest hash among those. A picture that most items show is part of the
// instruction. If the links join most items, each goes by its own smallest, so that some can be held out.
std::unordered_map<std::int64_t, std::uint64_t> picture_hashes_of(const TokenCorpus& corpus, std::int64_t item_size);

}  // namespace rhea
