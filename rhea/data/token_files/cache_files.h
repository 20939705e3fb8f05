// The parts of open_corpus() (token_cache.cpp), for a cache that locks and evicts its files itself.
#pragma once

#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/data/token_files/token_file.h"

namespace rhea {

// Returns a hash of everything that the tokens of these files depend on.
std::uint64_t tokens_key(std::span<const SourceFile> files, const SourceOptions& options, const Tokenizer& tokenizer,
                         const ReadOptions& rules, bool stores_framing = false);

// Returns null if the file is missing or corrupt.
std::unique_ptr<const TokenFile> find_tokens(const std::filesystem::path& path, std::uint64_t key, const SourceOptions& options);

// Tokenizes the documents into the file, atomically, and opens it. threads = 0: all cores.
std::unique_ptr<const TokenFile> write_tokens(const std::filesystem::path& path, std::uint64_t key, DocumentReader& documents,
                                              const SourceOptions& options, const Tokenizer& tokenizer, int threads);

}  // namespace rhea
