#include "rhea/data/loader/preference_pairs.h"

#include "rhea/core/error.h"
#include "rhea/core/printable.h"

#include <algorithm>
#include <vector>

namespace rhea {
namespace {

// Returns the index of the last target among the first `most` positions, or 0 without one.
std::int64_t last_target(const FramedDocuments& documents, std::int64_t number, std::int64_t most) {
  std::int64_t last = std::min(most, documents.length(number) - 1);
  while (last > 0 && !documents.has_target(number, last, 1)) {
    --last;
  }
  return last;
}

bool has_equal_sequences(const FramedDocuments& documents, std::int64_t chosen, const PairLengths& lengths) {
  if (lengths.chosen != lengths.rejected) {
    return false;
  }
  std::vector<std::int64_t> first(lengths.chosen + 1), second(lengths.rejected + 1);
  documents.copy(chosen, 0, first);
  documents.copy(chosen + 1, 0, second);
  return first == second;
}

}  // namespace

PairLengths fit_pair(const FramedDocuments& documents, std::int64_t chosen, const DataLoaderOptions& options) {
  const std::int64_t row = options.seq_len;
  const PairLengths whole{.chosen = last_target(documents, chosen, documents.length(chosen)),
                          .rejected = last_target(documents, chosen + 1, documents.length(chosen + 1))};
  if (has_equal_sequences(documents, chosen, whole)) {
    return {.fit = PairFit::kIdentical};
  }
  const bool fits = whole.chosen + whole.rejected <= row;
  const PairLengths kept{.fit = fits ? PairFit::kWhole : PairFit::kTruncated,
                         .chosen = last_target(documents, chosen, std::max(row / 2, row - whole.rejected)),
                         .rejected = last_target(documents, chosen + 1, std::max(row / 2, row - whole.chosen))};
  const bool is_dropped = !fits && (options.overlong == Overlong::kDrop || has_equal_sequences(documents, chosen, kept));
  return is_dropped || kept.chosen == 0 || kept.rejected == 0 ? PairLengths{.fit = PairFit::kTooLong} : kept;
}

std::string PairCounts::summary(std::int64_t seq_len) const {
  std::string text = with_thousands(pairs) + (pairs == 1 ? " pair" : " pairs");
  if (identical > 0) {
    text += fmt::format("; {} left out because both responses are identical", with_thousands(identical));
  }
  if (too_long > 0) {
    text += fmt::format("; {} left out because they do not fit training.seq_len={}", with_thousands(too_long), seq_len);
  }
  if (truncated > 0) {
    text += fmt::format("; {} truncated to fit training.seq_len={}", with_thousands(truncated), seq_len);
  }
  return text;
}

PairCounts count_pairs(const FramedDocuments& documents, const DataLoaderOptions& options) {
  PairCounts counts;
  for (std::int64_t chosen = 0; chosen < documents.num_places(); chosen += 2) {
    if (!documents.split().contains(chosen)) {
      continue;
    }
    const PairLengths lengths = fit_pair(documents, chosen, options);
    ++counts.pairs;
    counts.truncated += lengths.fit == PairFit::kTruncated ? 1 : 0;
    counts.identical += lengths.fit == PairFit::kIdentical ? 1 : 0;
    counts.too_long += lengths.fit == PairFit::kTooLong ? 1 : 0;
    counts.positions += lengths.chosen + lengths.rejected;
  }
  if (counts.kept() == 0) {
    const bool is_held_out = options.split == Split::kHeldOut;
    fail_usage("{}: no {}pair is left ({}){}{}", documents.split().corpus().name(), is_held_out ? "held-out " : "",
               counts.summary(options.seq_len),
               counts.too_long > 0 ? ". A sequence must hold the prompt twice and both responses" : "",
               is_held_out ? ". Raise validation.share, or set validation.path" : "");
  }
  return counts;
}

}  // namespace rhea
