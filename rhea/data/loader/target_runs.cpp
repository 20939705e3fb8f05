#include "rhea/data/loader/target_runs.h"

#include "rhea/data/loader/split.h"

namespace rhea {

std::vector<TargetRun> target_runs(const TokenCorpus& corpus, std::int64_t document) {
  const TargetSpan targets = corpus.targets(document);
  const std::uint64_t hash = document_hash(corpus, document);
  const std::int64_t length = corpus.length(document);
  std::vector<TargetRun> runs;
  for (std::int64_t i = 0; i < length; ++i) {
    if (!targets[i]) {
      continue;
    }
    if (runs.empty() || runs.back().end < i) {
      runs.push_back({.begin = i, .hash = hash + runs.size() + 1});
    }
    runs.back().end = i + 1;
  }
  return runs;
}

}  // namespace rhea
