#include "rhea/train/builders/copied_texts.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/data/cache/index_cache.h"
#include "rhea/tokenizers/overlap/near_copies.h"
#include "rhea/tokenizers/overlap/token_texts.h"

#include <algorithm>

namespace rhea {
namespace {

// A huge document counts as several texts, which bounds the memory.
void spell_document(const TokenCorpus& corpus, std::int64_t document, const TokenTexts& texts, const auto& use) {
  constexpr std::int64_t kMostTokens = 1'000'000;
  for (std::int64_t first = 0; first < corpus.length(document); first += kMostTokens) {
    std::vector<std::int64_t> ids(std::min(kMostTokens, corpus.length(document) - first));
    corpus.tokens(document).copy(first, ids);
    use(texts.spell(ids));
  }
}

ItemSource<std::string> texts_of_splits(std::span<const CorpusSplit> splits, const TokenTexts& texts, std::int64_t stride) {
  return [splits, &texts, stride](const auto& use) {
    std::int64_t seen = 0;
    for (const CorpusSplit& split : splits) {
      for (std::int64_t document = 0; document < split.corpus().num_documents(); ++document) {
        if (split.contains(document) && seen++ % stride == 0) {
          spell_document(split.corpus(), document, texts, use);
        }
      }
    }
  };
}

}  // namespace

void warn_of_copied_texts(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation,
                          const Tokenizer& tokenizer) {
  constexpr std::int64_t kMostChecked = 10'000;
  std::int64_t documents = 0;
  for (const CorpusSplit& split : validation) {
    documents += split.num_documents();
  }
  const std::int64_t stride = 1 + ((documents - 1) / kMostChecked);
  const IndexCache cache = IndexCache::of_all(training, &CorpusSplit::index_cache)
                               .with(std::to_string(tokenizer.hash()))
                               .with(IndexCache::of_all(validation, &CorpusSplit::index_cache));
  const auto [copies, checked] = cache.value("copies", [&] {
    const TokenTexts texts(tokenizer);
    const auto is_copy = find_copied_texts(texts_of_splits(training, texts, 1), texts_of_splits(validation, texts, stride));
    return std::array<std::int64_t, 2>{std::ranges::count(is_copy, true), std::ssize(is_copy)};
  });
  if (copies > 0) {
    log_warning(
        "{} of {} {}validation examples are near or exact duplicates of training examples, so the validation loss is too "
        "optimistic",
        with_thousands(copies), with_thousands(checked), stride > 1 ? "sampled " : "");
  }
}

}  // namespace rhea
