#include "rhea/data/loader/data_report.h"

#include "rhea/core/printable.h"
#include "rhea/data/cache/index_cache.h"
#include "rhea/data/loader/inspect.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <unordered_set>

namespace rhea {
namespace {

std::int64_t count_targets(const FramedDocuments& documents, std::int64_t number, std::int64_t first) {
  const std::int64_t tokens = documents.length(number) - first;
  if (documents.split().corpus().targets(number).all()) {
    return tokens;
  }
  std::vector<std::int64_t> labels(static_cast<std::size_t>(tokens));
  return tokens - documents.ignore_non_targets(number, first, labels);
}

std::int64_t choose_example(const FramedDocuments& documents, std::int64_t seq_len) {
  std::optional<std::int64_t> first;
  for (std::int64_t number = 0; number < documents.num_places(); ++number) {
    if (!documents.split().contains(number)) {
      continue;
    }
    if (documents.length(number) <= seq_len + 1) {
      return number;
    }
    first = first.value_or(number);
  }
  return first.value_or(0);
}

void for_each_hash(std::span<const CorpusSplit> splits, const DocumentHash& hash_of, const auto& use) {
  for (const CorpusSplit& split : splits) {
    for (std::int64_t number = 0; number < split.corpus().num_documents(); ++number) {
      if (const auto hash = split.contains(number) ? hash_of(split.corpus(), number) : std::nullopt) {
        use(*hash);
      }
    }
  }
}

// Identifies a pair by both of its documents, at the first.
std::optional<std::uint64_t> hash_of_pair(const TokenCorpus& corpus, std::int64_t document) {
  if (document % 2 != 0) {
    return std::nullopt;
  }
  return document_hash(corpus, document) ^ std::rotl(document_hash(corpus, document + 1), 1);
}

TruncationCounts scan_truncation(const FramedDocuments& documents, const DataLoaderOptions& options) {
  TruncationCounts counts;
  for (std::int64_t number = 0; number < documents.num_places(); ++number) {
    if (!documents.split().contains(number)) {
      continue;
    }
    const std::int64_t positions = documents.length(number) - 1;
    const std::int64_t targets = count_targets(documents, number, 1);
    std::int64_t lost = 0;
    counts.seq_len_needed = std::max(counts.seq_len_needed, positions);
    if (positions > options.seq_len && options.overlong != Overlong::kSplit) {
      ++counts.overlong_examples;
      lost = options.overlong == Overlong::kDrop ? targets : count_targets(documents, number, options.seq_len + 1);
    }
    counts.targets += targets;
    counts.lost_targets += lost;
    counts.kept_weight += static_cast<double>(targets - lost) * documents.split().corpus().weight(number);
  }
  return counts;
}

}  // namespace

TruncationCounts count_truncation(const FramedDocuments& documents, const DataLoaderOptions& options) {
  const IndexCache cache =
      documents.index_cache().with(fmt::format("{} {}", options.seq_len, fate_of_overlong(options.overlong)));
  return cache.value("truncation", [&] { return scan_truncation(documents, options); });
}

std::string show_example(const FramedDocuments& documents, const Tokenizer& tokenizer, std::int64_t seq_len) {
  constexpr std::size_t kPassageBytes = 600, kExampleBytes = 2400;
  const std::int64_t number = choose_example(documents, seq_len), length = documents.length(number);
  std::vector<std::int64_t> labels(static_cast<std::size_t>(std::min(length, seq_len + 1)));
  documents.copy(number, 0, labels);
  const std::vector<std::int32_t> ids(labels.begin(), labels.end());
  documents.ignore_non_targets(number, 0, labels);
  std::vector<std::uint8_t> mask(ids.size(), 0);  // the first token is never predicted
  std::transform(labels.begin() + 1, labels.end(), mask.begin() + 1, [](std::int64_t label) { return label != kIgnoredLabel; });
  std::string text;
  auto begin = mask.begin();
  while (begin != mask.end() && text.size() < kExampleBytes) {
    const auto end = std::find(begin, mask.end(), 1 - *begin);
    const auto passage = std::span(ids).subspan(begin - mask.begin(), end - begin);
    text += shortened(show_tokens(tokenizer, passage, {begin, end}, {.most_tokens = length}), kPassageBytes);
    begin = end;
  }
  const std::int64_t rest = length - (begin - mask.begin());
  return text + (rest > 0 ? "\n... and " + with_thousands(rest) + " more tokens" : "");
}

std::int64_t count_leaked(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation,
                          const DocumentHash& hash_of) {
  std::unordered_multiset<std::uint64_t> unseen;
  for_each_hash(validation, hash_of, [&](std::uint64_t hash) { unseen.insert(hash); });
  const std::int64_t all = std::ssize(unseen);
  for_each_hash(training, hash_of, [&](std::uint64_t hash) { unseen.erase(hash); });
  return all - std::ssize(unseen);
}

std::int64_t count_duplicates(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation, bool pairs) {
  const IndexCache cache = IndexCache::of_all(training, &CorpusSplit::index_cache)
                               .with(pairs ? "pairs" : "documents")
                               .with(IndexCache::of_all(validation, &CorpusSplit::index_cache));
  const DocumentHash hash = pairs ? DocumentHash(hash_of_pair) : document_hash;
  return cache.value("duplicates", [&] { return count_leaked(training, validation, hash); });
}

}  // namespace rhea
