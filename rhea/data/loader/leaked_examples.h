// Keeps the validation examples out of the scores whose exchange also stands in a training record, whatever the split.
#pragma once

#include "rhea/data/loader/trained_examples.h"

#include <span>

namespace rhea {

// Returns the set without them, and warns of their number. A set that has no others stays whole.
// Throws UsageError if the training data's own split has no others, unless they are plain duplicates.
HeldOutSet without_leaked_examples(const HeldOutSet& validation, const Corpora& training);

// Returns the set with a loss that leaves out the earlier responses of a chat, as far as they are trained on. Warns of those
// chats.
HeldOutSet without_trained_turns(HeldOutSet validation, const Corpora& training);

// Returns the document_hash() of each such example. Only those documents of `training` count that the record has.
std::set<std::uint64_t> leaked_documents(const Corpora& scored, const Corpora& training, const TrainedExamples& record);

// Identifies the records that the set excludes, whatever their tokens. Plain texts have no such identity, and are not listed.
std::vector<std::uint64_t> excluded_records(const HeldOutSet& set);

// Makes `options` exclude such records, and logs how many. Throws UsageError if no example is left.
void exclude_records(const Corpora& corpora, std::span<const std::uint64_t> records, DataLoaderOptions& options);

}  // namespace rhea
