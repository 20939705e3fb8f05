#include "rhea/data/token_files/index_corpus.h"

#include "rhea/core/error.h"
#include "rhea/data/token_files/token_file.h"

#include <limits>

namespace rhea {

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
