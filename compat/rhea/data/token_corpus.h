// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/data/token_files/token_cache.h"
#include "rhea/data/token_files/token_corpus.h"

namespace rhea {

struct TokenizerOptions {
  std::string path;                // empty: train a tokenizer on the dataset
  std::int64_t vocab_size = 2048;  // of a trained tokenizer
};

[[deprecated("use find_or_train_tokenizer(vocab_size, sources, cache_folder)")]]
inline std::filesystem::path find_or_train_tokenizer(const TokenizerOptions& options, const SourceOptions& sources,
                                                     const std::filesystem::path& cache_folder, int threads = 0) {
  return options.path.empty() ? find_or_train_tokenizer(options.vocab_size, sources, cache_folder, threads)
                              : std::filesystem::path(options.path);
}

[[deprecated("use load_tokenizer() and find_or_train_tokenizer()")]]
inline std::unique_ptr<Tokenizer> build_tokenizer(const TokenizerOptions& options, const SourceOptions& sources,
                                                  const std::filesystem::path& cache_folder, int threads = 0) {
  return options.path.empty() ? load_tokenizer(find_or_train_tokenizer(options.vocab_size, sources, cache_folder, threads))
                              : load_tokenizer(options.path);
}

}  // namespace rhea
