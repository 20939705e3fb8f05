#include "rhea/data/token_files/token_cache.h"

#include "rhea/core/error.h"
#include "rhea/core/file_lock.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/readers/kept_columns.h"
#include "rhea/data/token_files/cache_files.h"
#include "rhea/data/token_files/encode_corpus.h"
#include "rhea/data/token_files/llmc_shard.h"
#include "rhea/data/token_files/megatron.h"
#include "rhea/data/token_files/mixed_corpus.h"
#include "rhea/data/token_files/shard_record.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <set>
#include <thread>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::string name_of(const SourceOptions& options) {
  return fmt::format("{}", fmt::join(options.paths, ", "));
}

// Increase it whenever the same records can give different tokens or warnings.
constexpr int kRecordReadingVersion = 5;

bool has_columns_file(const SourceOptions& options) {
  return options.format != nullptr || keeps_columns(options);
}

// Everything that the documents depend on.
std::string describe(std::span<const SourceFile> files, const SourceOptions& options) {
  std::string text = fmt::format("text_field={} document_start={} format={} bos={} eos={}\n", options.text_field,
                                 options.document_start, options.format != nullptr ? options.format->description() : "text",
                                 options.bos_id.value_or(-1), options.eos_id.value_or(-1));
  for (const SourceFile& file : files) {
    text += fmt::format("{} {} {}\n", fs::absolute(file.path).lexically_normal().string(), file.size, file.modified);
    text += is_records(file.kind) ? fmt::format("version={} sheet={}\n", kRecordReadingVersion, file.sheet) : "";
  }
  if (has_columns_file(options)) {
    text += fmt::format("columns={} weight_column={} with prompt hashes\n", options.columns, options.weight_column);
  }
  return text;
}

// The warnings from when the tokens were made lie beside them, a line each.
fs::path warnings_of(const fs::path& tokens) {
  return fs::path(tokens).replace_extension(".warnings");
}

fs::path columns_of(const fs::path& tokens) {
  return fs::path(tokens).replace_extension(".columns");
}

std::unique_ptr<const TokenFile> open_cached(const fs::path& path, std::uint64_t key, const SourceOptions& options) {
  if (!has_columns_file(options)) {
    return std::make_unique<const TokenFile>(path, key);
  }
  return std::make_unique<const TokenFile>(path, key, DocumentColumns(columns_of(path), !options.weight_column.empty()));
}

struct TokenCounts {
  std::int64_t documents = 0;
  std::int64_t tokens = 0;
};

TokenCounts write_cache(const fs::path& path, std::uint64_t key, DocumentReader& documents, const SourceOptions& options,
                        const Tokenizer& tokenizer, int threads, bool stores_framing) {
  const fs::path unfinished = fs::path(path) += kUnfinishedSuffix;
  const int machine_threads = static_cast<int>(std::max(1U, std::thread::hardware_concurrency()));
  TokenFileWriter writer(unfinished, tokenizer.vocab_size(), key);
  const auto columns = has_columns_file(options) ? std::make_unique<DocumentColumnsWriter>(columns_of(path)) : nullptr;
  std::vector<std::string> kept_fields = options.columns;
  kept_fields.push_back(options.weight_column);
  const EncodingReport report = encode_corpus(documents, tokenizer, writer,
                                              {.threads = threads > 0 ? threads : machine_threads,
                                               .format = options.format.get(),
                                               .bos_id = options.bos_id,
                                               .eos_id = options.eos_id,
                                               .stores_framing = stores_framing,
                                               .columns = columns.get(),
                                               .kept_fields = kept_fields});
  if (columns != nullptr) {
    columns->close();
  }
  writer.close(report);
  write_file_atomically(warnings_of(path), fmt::format("{}", fmt::join(report.warnings, "\n")));
  fs::rename(unfinished, path);
  sync_folder(path.parent_path());
  return {.documents = writer.num_documents(), .tokens = writer.num_tokens()};
}

std::unique_ptr<const TokenFile> open_or_make(std::span<const SourceFile> files, const SourceOptions& options,
                                              const Tokenizer& tokenizer, const fs::path& folder, int threads,
                                              bool stores_framing = false) {
  const std::uint64_t key = tokens_key(files, options, tokenizer, stores_framing);
  const fs::path path = folder / fmt::format("{:016x}.tokens", key);
  prepare_cache(folder);
  // Of several processes (ranks) one makes the file, and the others find it when they get the lock.
  const FileLock lock(fs::path(path) += ".lock");
  if (auto file = find_tokens(path, key, options)) {
    return file;
  }
  const auto start = std::chrono::steady_clock::now();
  log_info("tokenizing {} ({} file{}) into {}", name_of(options), files.size(), files.size() == 1 ? "" : "s", path.string());
  const TokenCounts counts = write_cache(path, key, *open_documents(files, options), options, tokenizer, threads, stores_framing);
  const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - start;
  log_info("{} documents, {} tokens in {:.1f} s", counts.documents, counts.tokens, seconds.count());
  return open_cached(path, key, options);
}

std::vector<std::unique_ptr<const TokenFile>> open_shards(std::span<const SourceFile> shards, const Tokenizer& tokenizer) {
  std::vector<std::int32_t> separators;  // of the documents, which get them back when rows are made
  for (const auto id : {tokenizer.bos_id(), tokenizer.eos_id()}) {
    if (id) {
      separators.push_back(*id);
    }
  }
  std::set<fs::path> folders;
  std::vector<std::unique_ptr<const TokenFile>> files;
  for (const SourceFile& shard : shards) {
    if (folders.insert(shard.folder()).second) {
      require_made_with(tokenizer, shard.folder());
    }
    const bool is_megatron = fs::exists(megatron_index_of(shard.path));
    files.push_back(is_megatron ? open_megatron(shard.path, separators) : open_llmc_shard(shard.path, separators));
  }
  return files;
}

}  // namespace

void prepare_cache(const fs::path& folder) {
  require_writable_folder(folder, "the folder for cached tokens");
  if (!fs::exists(folder / kCacheTag)) {
    write_file_atomically(folder / kCacheTag,
                          "Signature: 8a477f597d28d172789f06886806bc55\n# Tokens and tokenizers of Rhea's runs.\n");
  }
}

std::uint64_t tokens_key(std::span<const SourceFile> files, const SourceOptions& options, const Tokenizer& tokenizer,
                         bool stores_framing) {
  return hash_name(
      fmt::format("{}tokenizer={:x}{}", describe(files, options), tokenizer.hash(), stores_framing ? " framed" : ""));
}

std::unique_ptr<const TokenFile> find_tokens(const fs::path& path, std::uint64_t key, const SourceOptions& options) {
  if (!fs::exists(path)) {
    return nullptr;
  }
  try {
    auto file = open_cached(path, key, options);
    std::ifstream warnings(warnings_of(path));
    for (std::string line; log_rank() == 0 && std::getline(warnings, line);) {
      log_warning("{}", line);
    }
    return file;
  } catch (const Error& error) {
    log_warning("{}. Rhea tokenizes the data again", error.what());
    return nullptr;
  }
}

std::unique_ptr<const TokenFile> write_tokens(const fs::path& path, std::uint64_t key, DocumentReader& documents,
                                              const SourceOptions& options, const Tokenizer& tokenizer, int threads) {
  write_cache(path, key, documents, options, tokenizer, threads, /*stores_framing=*/false);
  return open_cached(path, key, options);
}

std::shared_ptr<const TokenCorpus> open_corpus(const SourceOptions& options, const Tokenizer& tokenizer,
                                               const fs::path& cache_folder, int threads) {
  const std::vector<SourceFile> sources = find_sources(options);
  std::vector<std::unique_ptr<const TokenFile>> files;
  if (sources.front().kind == SourceKind::kTokenShard) {
    files = open_shards(sources, tokenizer);
  } else {
    files.push_back(open_or_make(sources, options, tokenizer, cache_folder, threads));
  }
  return std::make_shared<TokenCorpus>(name_of(options), tokenizer.vocab_size(), std::move(files));
}

std::shared_ptr<const TokenCorpus> open_mixed_corpus(std::span<const SourceOptions> parts, const Tokenizer& tokenizer,
                                                     const fs::path& cache_folder) {
  std::vector<std::string> names;
  std::vector<std::unique_ptr<const TokenFile>> files;
  for (const SourceOptions& part : parts) {
    const std::vector<SourceFile> sources = find_sources(part);
    if (sources.front().kind == SourceKind::kTokenShard) {
      fail_usage("{}: tokens cannot be mixed with chats. Name the text that they were made of", name_of(part));
    }
    names.push_back(name_of(part));
    files.push_back(
        open_or_make(sources, part, tokenizer, cache_folder, /*threads=*/0, /*stores_framing=*/part.format == nullptr));
  }
  return std::make_shared<TokenCorpus>(fmt::to_string(fmt::join(names, ", ")), tokenizer.vocab_size(), std::move(files));
}

std::string train_tokenizer(DocumentReader& documents, const BpeTrainOptions& options) {
  DocumentPart part;
  const auto next_text = [&](std::string& text) {
    throw_if_stop_requested();
    const bool more = documents.next(part);
    text = std::move(part.text);
    return more;
  };
  return train_bpe(next_text, options);
}

fs::path find_or_train_tokenizer(std::int64_t vocab_size, const SourceOptions& sources, const fs::path& cache_folder,
                                 int threads) {
  const std::vector<SourceFile> files = find_sources(sources);
  if (files.front().kind == SourceKind::kTokenShard) {
    const std::string path = read_shard_record(files.front().folder()).value_or(ShardRecord()).tokenizer.path;
    fail_usage(
        "{}: cannot train a tokenizer, because this data is already tokens. Name the tokenizer that made them with "
        "tokenizer.path{}{}",
        name_of(sources), path.empty() ? "" : "=", path);
  }
  const BpeTrainOptions train{.vocab_size = vocab_size, .threads = threads};
  const std::uint64_t key = hash_name(
      fmt::format("{}{} {} {}", describe(files, sources), train.vocab_size, train.pattern, fmt::join(train.special_tokens, " ")));
  const fs::path path = cache_folder / fmt::format("tokenizer-{:016x}.json", key);
  prepare_cache(cache_folder);
  const FileLock lock(fs::path(path) += ".lock");
  if (!fs::exists(path)) {
    log_info("training a tokenizer with vocabulary size {} on {} into {}", train.vocab_size, name_of(sources), path.string());
    write_file_atomically(path, train_tokenizer(*open_documents(files, sources), train));
  }
  return path;
}

}  // namespace rhea
