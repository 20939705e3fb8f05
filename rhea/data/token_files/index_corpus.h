// A corpus that only counts, so that the loader shuffles, holds out and deals out examples which it cannot read.
#pragma once

#include "rhea/data/token_files/token_corpus.h"

#include <filesystem>

namespace rhea {

// Returns the corpus whose document i is the one token i. It has no file, and its memory does not depend on `examples`.
// Checkpoints record the hashes and the split that such a token file would have. These take some nanoseconds per example, so the
// cache folder keeps them for a large corpus.
std::shared_ptr<const TokenCorpus> open_index_corpus(std::int64_t examples, const std::filesystem::path& cache_folder);

}  // namespace rhea
