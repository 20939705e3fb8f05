// Chats and plain text in one data set. A chat has its BOS and EOS from the template, so the loader adds none, and the texts are
// stored with theirs.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/data/token_files/token_cache.h"

namespace rhea {

// Opens the parts as open_corpus() does, as one corpus. A part without a format is text, and is stored between its bos_id and
// eos_id. Throws UsageError for shards of tokens.
std::shared_ptr<const TokenCorpus> open_mixed_corpus(std::span<const SourceOptions> parts, const Tokenizer& tokenizer,
                                                     const std::filesystem::path& cache_folder, const ReadOptions& rules);

}  // namespace rhea
