// How a preference pair fits into a row. A pair is two documents: an even one, the chosen, and the next, the rejected.
#pragma once

#include "rhea/data/loader/bos_eos_framing.h"

#include <cstdint>
#include <string>

namespace rhea {

enum class PairFit { kWhole, kTruncated, kIdentical, kTooLong };

// The positions that each sequence takes in the row: up to its last target. Both are 0 if the pair is left out.
struct PairLengths {
  PairFit fit = PairFit::kWhole;
  std::int64_t chosen = 0, rejected = 0;
};

// With Overlong::kTruncate, a sequence keeps at least half of the row. A pair is left out if its responses are the same, or if
// truncation removes one of them or all that they differ in.
PairLengths fit_pair(const FramedDocuments& documents, std::int64_t chosen, const DataLoaderOptions& options);

struct PairCounts {
  std::int64_t pairs = 0, truncated = 0, identical = 0, too_long = 0;
  std::int64_t positions = 0;  // of the pairs that are kept

  [[nodiscard]] std::int64_t kept() const { return pairs - identical - too_long; }
  // "650 pairs; 3 left out because both responses are identical"
  [[nodiscard]] std::string summary(std::int64_t seq_len) const;
};

// Counts the pairs of the split. Throws UsageError if none is kept.
PairCounts count_pairs(const FramedDocuments& documents, const DataLoaderOptions& options);

}  // namespace rhea
