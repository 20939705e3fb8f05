// Constrained decoding in which some values can only be text of the input. copy_scanner.h has the rules.
#pragma once

#include "rhea/inference/grammar/copy_scanner.h"
#include "rhea/inference/grammar/grammar.h"

namespace rhea {

struct CopyVocabulary {
  std::vector<std::string> texts;  // that each token adds; empty: it cannot be written
  std::vector<std::int32_t> end_tokens;
};

// Narrows `grammar`, which is null for plain text. Where no token satisfies both, the rest of the response follows `grammar`
// alone.
std::shared_ptr<const Grammar> with_copies(std::shared_ptr<const Grammar> grammar, CopySource source,
                                           std::shared_ptr<const CopyVocabulary> vocabulary);

}  // namespace rhea
