// The responses of a tokenized chat, which are its runs of targets. DataLoaderOptions::excluded may name one by its hash: a
// validation loader then scores only the responses after it.
#pragma once

#include "rhea/data/token_files/token_corpus.h"

namespace rhea {

struct TargetRun {
  std::int64_t begin = 0;
  std::int64_t end = 0;
  std::uint64_t hash = 0;
};

std::vector<TargetRun> target_runs(const TokenCorpus& corpus, std::int64_t document);

}  // namespace rhea
