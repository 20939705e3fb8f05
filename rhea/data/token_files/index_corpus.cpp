#include "rhea/data/token_files/index_corpus.h"

#include "rhea/core/error.h"
#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/token_files/shard_record.h"
#include "rhea/data/token_files/token_file.h"

#include <limits>

namespace rhea {
namespace {

void write_indices(const std::filesystem::path& path, std::int32_t examples) {
  const std::filesystem::path unfinished = std::filesystem::path(path) += kUnfinishedSuffix;
  TokenFileWriter writer(unfinished, /*vocab_size=*/examples, /*key=*/examples);
  for (std::int32_t index = 0; index < examples; ++index) {
    writer.append({&index, 1}, {});
    writer.end_document();
  }
  writer.close();
  write_block_checksums(unfinished, block_checksums_of(path, ChecksummedFile::kCached));
  rename_path(unfinished, path);
}

}  // namespace

std::shared_ptr<const TokenCorpus> open_index_corpus(std::int64_t examples, const std::filesystem::path& cache_folder) {
  constexpr std::int64_t kMostExamples = std::numeric_limits<std::int32_t>::max();
  if (examples < 1 || examples > kMostExamples) {
    fail_usage("the recipe has {} examples: expected from 1 to {}", examples, kMostExamples);
  }
  const std::filesystem::path path = cache_folder / fmt::format("indices-{}.tokens", examples);
  if (const auto lock = lock_unless_found(path, [&path] { return path_exists(path); })) {
    write_indices(path, static_cast<std::int32_t>(examples));
  }
  const IndexCache cache = IndexCache(cache_folder).with_file(path);
  std::vector<std::unique_ptr<const TokenFile>> files;
  files.push_back(std::make_unique<const TokenFile>(path, /*key=*/examples, DocumentColumns(), cache));
  return std::make_shared<const TokenCorpus>("the examples", /*vocab_size=*/examples, std::move(files), cache);
}

}  // namespace rhea
