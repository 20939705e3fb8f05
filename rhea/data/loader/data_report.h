// What a run reports about its data before the first step.
#pragma once

#include "rhea/data/loader/bos_eos_framing.h"
#include "rhea/tokenizers/tokenizer.h"

#include <functional>

namespace rhea {

struct TruncationCounts {
  std::int64_t targets = 0, lost_targets = 0;  // tokens in the loss mask
  std::int64_t overlong_examples = 0;
  std::int64_t seq_len_needed = 0;  // for the longest example
  double kept_weight = 0;           // the sum over the targets that are not lost
};

// Counts what options.overlong removes from one epoch.
TruncationCounts count_truncation(const FramedDocuments& documents, const DataLoaderOptions& options);

// Renders the first example that fits into a sequence, else the first one, with masked tokens between ‹ and ›. Shortens long
// passages and escapes control characters.
std::string show_example(const FramedDocuments& documents, const Tokenizer& tokenizer, std::int64_t seq_len);

// Returns what identifies a document, or nothing to leave it out.
using DocumentHash = std::function<std::optional<std::uint64_t>(const TokenCorpus&, std::int64_t document)>;

// Counts the validation documents that have the hash of a training document.
std::int64_t count_leaked(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation,
                          const DocumentHash& hash_of);

// Counts the validation documents, or pairs, that have the same tokens as one in training.
std::int64_t count_duplicates(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation, bool pairs);

}  // namespace rhea
