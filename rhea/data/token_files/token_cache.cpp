#include "rhea/data/token_files/token_cache.h"

#include "rhea/chat/known_templates.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/cpus.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/readers/kept_columns.h"
#include "rhea/data/token_files/encode_corpus.h"
#include "rhea/data/token_files/llmc_shard.h"
#include "rhea/data/token_files/megatron.h"
#include "rhea/data/token_files/shard_record.h"
#include "rhea/data/token_files/token_file.h"
#include "rhea/tokenizers/pictures/image_processor.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <numeric>
#include <random>
#include <set>
#include <sstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::string name_of(const SourceOptions& options) {
  return fmt::format("{}", fmt::join(options.paths, ", "));
}

// Increase it whenever the same records can give different tokens or warnings.
constexpr int kRecordReadingVersion = 14;

bool has_columns_file(const SourceOptions& options) {
  return options.format != nullptr || keeps_columns(options);
}

// Everything that the documents depend on.
std::string describe(std::span<const SourceFile> files, const SourceOptions& options, const ReadOptions& rules) {
  std::string text = fmt::format("text_field={} document_start={} format={} bos={} eos={}\n", options.text_field,
                                 options.document_start, options.format != nullptr ? options.format->description() : "text",
                                 options.bos_id.value_or(-1), options.eos_id.value_or(-1));
  const std::string reading = fmt::format("{} {}", rules.checks_media, rules.reads_pictures);
  for (const SourceFile& file : files) {
    text += fmt::format("{} {} {}\n", fs::absolute(file.path).lexically_normal().string(), file.size, file.modified);
    text += is_records(file.kind)
                ? fmt::format("version={} {} sheet={}\n", kRecordReadingVersion, reading, file.sheet + file.sheet_of_rows)
                : "";
  }
  if (has_columns_file(options)) {
    text += fmt::format("columns={} weight_column={} with prompt, cell, record and exchange hashes\n", options.columns,
                        options.weight_column);
  }
  return text;
}

std::string describe_pictures(std::span<const SourceFile> files, const SourceOptions& options, const Tokenizer& tokenizer,
                              const ReadOptions& rules) {
  const ImageProcessor* processor = tokenizer.image_processor();
  if (processor == nullptr) {
    return {};
  }
  const bool has_pictures = rules.reads_pictures && options.format != nullptr;
  return fmt::format(" pictures={} in {} {} {} {} {}",
                     has_pictures ? hash_with_pictures(files, options.format->named_columns(), rules) : 0, processor->cell_pixels,
                     processor->cell_tokens, processor->tiles_per_edge, processor->fewest_pixels, processor->most_pixels);
}

// The warnings from when the tokens were made lie beside them, a line each.
fs::path warnings_of(const fs::path& tokens) {
  return fs::path(tokens).replace_extension(".warnings");
}

fs::path columns_of(const fs::path& tokens) {
  return fs::path(tokens).replace_extension(".columns");
}

std::unique_ptr<const TokenFile> open_cached(const fs::path& path, std::uint64_t key, const SourceOptions& options,
                                             const IndexCache& cache = {}) {
  DocumentColumns columns;
  if (has_columns_file(options)) {
    columns = DocumentColumns(columns_of(path), !options.weight_column.empty());
  }
  return std::make_unique<const TokenFile>(path, key, std::move(columns), cache.with_file(path));
}

struct FoundTokens {
  std::unique_ptr<const TokenFile> file = {};  // null if it is missing or corrupt
  std::string corruption = {};

  void warn_if_corrupt() const {
    if (!corruption.empty()) {
      warn_about("data", "{}. Rhea tokenizes the data again", corruption);
    }
  }
};

FoundTokens look_for_tokens(const fs::path& path, std::uint64_t key, const SourceOptions& options, const IndexCache& cache) {
  if (!path_exists(path)) {
    return {};
  }
  try {
    auto file = open_cached(path, key, options, cache);
    std::istringstream warnings(log_rank() == 0 && path_exists(warnings_of(path)) ? read_file(warnings_of(path)) : "");
    for (std::string line; std::getline(warnings, line);) {
      warn_about("data", "{}", line);
    }
    return {.file = std::move(file)};
  } catch (const InputError& error) {
    return {.corruption = error.what()};
  }
}

// Does what lock_unless_found() does, but throws Stopped instead of waiting after a request to stop.
std::unique_ptr<FileLock> lock_unless_found_or_stopped(const fs::path& path, const std::function<bool()>& find) {
  return lock_unless_found(path, [&find] {
    if (find()) {
      return true;
    }
    throw_if_stop_requested();
    return false;
  });
}

void write_cache(const fs::path& path, std::uint64_t key, const OpenDocuments& open, const SourceOptions& options,
                 const Tokenizer& tokenizer, int threads, bool stores_framing,
                 const std::map<std::string, Envelopes>& envelopes = {}) try {
  const fs::path unfinished = fs::path(path) += kUnfinishedSuffix;
  TokenFileWriter writer(unfinished, end_of_ids(tokenizer), key);
  const auto columns = has_columns_file(options) ? std::make_unique<DocumentColumnsWriter>(columns_of(path)) : nullptr;
  std::vector<std::string> kept_fields = options.columns;
  kept_fields.push_back(options.weight_column);
  const EncodingReport report = encode_corpus(*open(), tokenizer, writer,
                                              {.threads = threads > 0 ? threads : num_usable_cpus(),
                                               .format = options.format.get(),
                                               .bos_id = options.bos_id,
                                               .eos_id = options.eos_id,
                                               .stores_framing = stores_framing,
                                               .columns = columns.get(),
                                               .kept_fields = kept_fields,
                                               .envelopes = envelopes});
  if (columns != nullptr) {
    columns->close();
    write_block_checksums(columns_of(path), block_checksums_of(columns_of(path), ChecksummedFile::kCached));
  }
  writer.close(report);
  write_file_atomically(warnings_of(path), fmt::format("{}", fmt::join(report.warnings, "\n")));
  write_block_checksums(unfinished, block_checksums_of(path, ChecksummedFile::kCached));
  rename_path(unfinished, path);
  sync_folder(path.parent_path());
} catch (const LateEnvelopes& late) {
  write_cache(path, key, open, options, tokenizer, threads, stores_framing, late.of_files);
}

struct CorpusFile {
  std::unique_ptr<const TokenFile> tokens;
  IndexCache cache;  // stands for that file
};

CorpusFile open_or_make(std::span<const SourceFile> files, const SourceOptions& options, const Tokenizer& tokenizer,
                        const fs::path& cache_folder, int threads, const ReadOptions& rules, bool stores_framing,
                        std::int64_t passage_bytes = 0) {
  std::uint64_t key = tokens_key(files, options, tokenizer, rules, stores_framing);
  if (passage_bytes > 0) {
    key = hash_name(fmt::format("{} passages={}", key, passage_bytes));
  }
  const fs::path folder = cache_for(local_files_of(files), cache_folder);
  const fs::path path = folder / fmt::format("{:016x}.tokens", key);
  const IndexCache cache(folder);
  FoundTokens found;
  const auto lock = lock_unless_found_or_stopped(path, [&] {
    found = look_for_tokens(path, key, options, cache);
    return found.file != nullptr;
  });
  if (lock == nullptr) {
    return {std::move(found.file), cache.with_file(path)};
  }
  found.warn_if_corrupt();
  // Readers hold no lock, so what they may have mapped must not be overwritten in place.
  fs::remove(path);
  fs::remove(columns_of(path));
  const auto start = std::chrono::steady_clock::now();
  log_info("tokenizing {} ({} file{}) into {}", name_of(options), files.size(), files.size() == 1 ? "" : "s", path.string());
  const auto open = [&] { return open_documents(files, options, rules, passage_bytes); };
  write_cache(path, key, open, options, tokenizer, threads, stores_framing);
  const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - start;
  auto file = open_cached(path, key, options, cache);
  log_info("{} documents, {} tokens in {:.1f} s", file->num_documents(), file->num_tokens(), seconds.count());
  return {std::move(file), cache.with_file(path)};
}

CorpusFile open_indexed_shard(const fs::path& path, std::span<const std::int32_t> separators, IndexCache cache) {
  cache = cache.with_file(path).with(fmt::format("separators {}", separators));
  if (!fs::exists(megatron_index_of(path))) {
    return {open_llmc_shard(path, separators, cache), cache};
  }
  cache = cache.with_file(megatron_index_of(path));
  return {open_megatron(path, separators, cache), cache};
}

// Differs between ranks, so that they divide the indexing instead of all waiting for the same shard.
std::vector<std::size_t> order_of_opening(std::size_t shards) {
  std::vector<std::size_t> order(shards);
  std::iota(order.begin(), order.end(), 0);
  if (log_rank() != 0) {
    std::shuffle(order.begin(), order.end(), std::mt19937(log_rank()));
  }
  return order;
}

std::vector<CorpusFile> open_shards(std::span<const SourceFile> shards, const Tokenizer& tokenizer, const IndexCache& cache) {
  std::vector<std::int32_t> separators;  // of the documents, which get them back when rows are made
  for (const auto id : {tokenizer.bos_id(), tokenizer.eos_id()}) {
    if (id) {
      separators.push_back(*id);
    }
  }
  std::set<fs::path> folders;
  std::vector<CorpusFile> files(shards.size());
  for (const std::size_t i : order_of_opening(shards.size())) {
    const SourceFile& shard = shards[i];
    if (folders.insert(shard.folder()).second) {
      require_made_with(tokenizer, shard.folder());
    }
    files[i] = open_indexed_shard(shard.path, separators, cache);
  }
  return files;
}

std::shared_ptr<const TokenCorpus> corpus_of(std::string name, const Tokenizer& tokenizer, std::vector<CorpusFile> files) {
  const IndexCache cache = IndexCache::of_all(files, &CorpusFile::cache);
  std::vector<std::unique_ptr<const TokenFile>> tokens;
  for (CorpusFile& file : files) {
    tokens.push_back(std::move(file.tokens));
  }
  return std::make_shared<TokenCorpus>(std::move(name), end_of_ids(tokenizer), std::move(tokens), cache);
}

fs::path find_or_train_tokenizer(const BpeTrainOptions& train, const SourceOptions& sources, const fs::path& cache_folder,
                                 const ReadOptions& rules) {
  const std::vector<SourceFile> files = find_sources(sources, /*names_stray_files=*/false);
  if (files.front().kind == SourceKind::kTokenShard) {
    const std::string path = read_shard_record(files.front().folder()).value_or(ShardRecord()).tokenizer.path;
    fail_usage(
        "{}: cannot train a tokenizer, because this data is already tokens. Name the tokenizer that made them with "
        "tokenizer.path{}{}",
        name_of(sources), path.empty() ? "" : "=", path);
  }
  const std::uint64_t key = hash_name(fmt::format("{}{} {} {}", describe(files, sources, rules), train.vocab_size, train.pattern,
                                                  fmt::join(train.special_tokens, " ")));
  const fs::path path = cache_for(local_files_of(files), cache_folder) / fmt::format("tokenizer-{:016x}.json", key);
  if (const auto lock = lock_unless_found_or_stopped(path, [&] { return path_exists(path); })) {
    log_info("training a tokenizer with vocabulary size {} on {} into {}", train.vocab_size, name_of(sources), path.string());
    write_file_atomically(path, train_tokenizer(*open_documents(files, sources, rules), train));
  }
  return path;
}

}  // namespace

std::uint64_t tokens_key(std::span<const SourceFile> files, const SourceOptions& options, const Tokenizer& tokenizer,
                         const ReadOptions& rules, bool stores_framing) {
  return hash_name(fmt::format("{}tokenizer={:x}{}{}", describe(files, options, rules), tokenizer.hash(),
                               stores_framing ? " framed" : "", describe_pictures(files, options, tokenizer, rules)));
}

std::unique_ptr<const TokenFile> find_tokens(const fs::path& path, std::uint64_t key, const SourceOptions& options) {
  FoundTokens found = look_for_tokens(path, key, options, IndexCache());
  found.warn_if_corrupt();
  return std::move(found.file);
}

std::unique_ptr<const TokenFile> write_tokens(const fs::path& path, std::uint64_t key, const OpenDocuments& open,
                                              const SourceOptions& options, const Tokenizer& tokenizer, int threads) {
  write_cache(path, key, open, options, tokenizer, threads, /*stores_framing=*/false);
  return open_cached(path, key, options);
}

std::shared_ptr<const TokenCorpus> open_corpus(const SourceOptions& options, const Tokenizer& tokenizer,
                                               const fs::path& cache_folder, int threads, const ReadOptions& rules,
                                               std::int64_t passage_bytes) {
  const std::vector<SourceFile> sources = find_sources(options);
  std::vector<CorpusFile> files;
  if (sources.front().kind == SourceKind::kTokenShard) {
    files = open_shards(sources, tokenizer, IndexCache(cache_folder));
  } else {
    files.push_back(
        open_or_make(sources, options, tokenizer, cache_folder, threads, rules, /*stores_framing=*/false, passage_bytes));
  }
  return corpus_of(name_of(options), tokenizer, std::move(files));
}

std::shared_ptr<const TokenCorpus> open_mixed_corpus(std::span<const SourceOptions> parts, const Tokenizer& tokenizer,
                                                     const fs::path& cache_folder, const ReadOptions& rules) {
  std::vector<std::string> names;
  std::vector<CorpusFile> files;
  for (const SourceOptions& part : parts) {
    const std::vector<SourceFile> sources = find_sources(part);
    if (sources.front().kind == SourceKind::kTokenShard) {
      fail_usage("{}: tokens cannot be mixed with chats. Name the text that they were made of", name_of(part));
    }
    names.push_back(name_of(part));
    files.push_back(
        open_or_make(sources, part, tokenizer, cache_folder, /*threads=*/0, rules, /*stores_framing=*/part.format == nullptr));
  }
  return corpus_of(fmt::to_string(fmt::join(names, ", ")), tokenizer, std::move(files));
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

fs::path find_or_train_tokenizer(std::int64_t vocab_size, const SourceOptions& sources, const fs::path& cache_folder, int threads,
                                 const ReadOptions& rules) {
  return find_or_train_tokenizer({.vocab_size = vocab_size, .threads = threads}, sources, cache_folder, rules);
}

// Documents end with the token that ends a response, so pre-training already teaches it.
fs::path find_or_train_chat_tokenizer(std::int64_t vocab_size, const SourceOptions& sources, const fs::path& cache_folder,
                                      const ReadOptions& rules) {
  const BpeTrainOptions train{.vocab_size = vocab_size, .special_tokens = {"<|begin_of_text|>", "<|im_end|>", "<|im_start|>"}};
  const fs::path trained = find_or_train_tokenizer(train, sources, cache_folder, rules);
  fs::path folder = fs::path(trained).replace_extension();
  const fs::path file = folder / "tokenizer.json";
  if (const auto lock = lock_unless_found_or_stopped(file, [&file] { return path_exists(file); })) {
    const std::string chat_template = fmt::format("{{{{ bos_token }}}}{}", find_known_template("chatml")->source);
    write_file_atomically(folder / "tokenizer_config.json", R"({"bos_token": "<|begin_of_text|>", "eos_token": "<|im_end|>"})");
    write_file_atomically(folder / "chat_template.jinja", chat_template);
    write_file_atomically(file, read_file(trained));
  }
  return folder;
}

std::shared_ptr<const TokenCorpus> open_index_corpus(std::int64_t examples, const std::filesystem::path& cache_folder) {
  constexpr std::int64_t kMostExamples = std::numeric_limits<std::int32_t>::max();
  if (examples < 1 || examples > kMostExamples) {
    fail_usage("the recipe has {} examples: expected from 1 to {}", examples, kMostExamples);
  }
  constexpr std::int64_t kBytesPerExample = 12;  // of a token and a bound
  const IndexCache cache =
      IndexCache(cache_folder).with_computed(fmt::format("{} indices", examples), kBytesPerExample * examples);
  std::vector<std::unique_ptr<const TokenFile>> files;
  files.push_back(std::make_unique<const TokenFile>(static_cast<std::int32_t>(examples), cache));
  return std::make_shared<const TokenCorpus>("the examples", /*vocab_size=*/examples, std::move(files), cache);
}

}  // namespace rhea
