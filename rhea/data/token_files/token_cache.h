// What is made of a data set once and kept in a folder: its tokens, and a tokenizer trained on its text.
//
// The file of tokens is CACHE_FOLDER/HASH.tokens. The hash is of the source files (path, size, time), the options that the
// documents depend on, and the tokenizer: if one of them changes, a new file is made (token_file.h describes the format).
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/token_files/token_corpus.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/tokenizers/training/train_bpe.h"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>

namespace rhea {

// Opens the data set. Text and rows are tokenised once into cache_folder and mapped from there afterwards; a broken file is made
// again with a warning. Several processes may do this at once: one works, the others wait for it. Shards are mapped where they
// are, and indexed once into cache_folder. `passage_bytes` is that of open_documents().
std::shared_ptr<const TokenCorpus> open_corpus(const SourceOptions& options, const Tokenizer& tokenizer,
                                               const std::filesystem::path& cache_folder, int threads = 0,
                                               const ReadOptions& rules = {}, std::int64_t passage_bytes = 0);

// The path of a data set's own tokenizer: CACHE_FOLDER/tokenizer-HASH.json, which is trained first if it is not there.
std::filesystem::path find_or_train_tokenizer(std::int64_t vocab_size, const SourceOptions& sources,
                                              const std::filesystem::path& cache_folder, int threads = 0,
                                              const ReadOptions& rules = {});

// Does the same for a tokenizer that also has ChatML's tokens and template. Returns its folder.
std::filesystem::path find_or_train_chat_tokenizer(std::int64_t vocab_size, const SourceOptions& sources,
                                                   const std::filesystem::path& cache_folder, const ReadOptions& rules);

// Trains a tokenizer on documents, reading them to their end. Returns the contents of a tokenizer.json. Throws as train_bpe().
std::string train_tokenizer(DocumentReader& documents, const BpeTrainOptions& options);

// Chats and plain text in one data set. A chat has its BOS and EOS from the template, so the loader adds none.
// Opens the parts as open_corpus() does, as one corpus. A part without a format is text, and is stored between its bos_id and
// eos_id. Throws UsageError for shards of tokens.
std::shared_ptr<const TokenCorpus> open_mixed_corpus(std::span<const SourceOptions> parts, const Tokenizer& tokenizer,
                                                     const std::filesystem::path& cache_folder, const ReadOptions& rules);

// The parts of open_corpus(), for a cache that locks and evicts its files itself.

// Returns a hash of everything that the tokens of these files depend on.
std::uint64_t tokens_key(std::span<const SourceFile> files, const SourceOptions& options, const Tokenizer& tokenizer,
                         const ReadOptions& rules, bool stores_framing = false);

// Returns null if the file is missing or corrupt.
std::unique_ptr<const TokenFile> find_tokens(const std::filesystem::path& path, std::uint64_t key, const SourceOptions& options);

using OpenDocuments = std::function<std::unique_ptr<DocumentReader>()>;
// Tokenizes the documents into the file, atomically, and opens it. It may read them twice. threads = 0: all cores.
std::unique_ptr<const TokenFile> write_tokens(const std::filesystem::path& path, std::uint64_t key, const OpenDocuments& open,
                                              const SourceOptions& options, const Tokenizer& tokenizer, int threads);

// A corpus that only counts, so that the loader shuffles, holds out and deals out examples which it cannot read.
// Returns the corpus whose document i is the one token i. It has no file, and its memory does not depend on `examples`.
// Checkpoints record the hashes and the split that such a token file would have. These take some nanoseconds per example, so the
// cache folder keeps them for a large corpus.
std::shared_ptr<const TokenCorpus> open_index_corpus(std::int64_t examples, const std::filesystem::path& cache_folder);

}  // namespace rhea
