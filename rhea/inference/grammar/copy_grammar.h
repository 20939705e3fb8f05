// Constrained decoding by a scanner: of values that can only be text of the input (copy_scanner.h), and of lines
// (lines_scanner.h).
#pragma once

#include "rhea/inference/grammar/grammar.h"
#include "rhea/inference/grammar/lines_scanner.h"

namespace rhea {

struct CopyVocabulary {
  CopyVocabulary(std::vector<std::string> token_texts, std::vector<std::int32_t> ends);

  std::vector<std::string> texts;  // that each token adds; empty: it cannot be written
  std::vector<std::int32_t> end_tokens;
  std::vector<std::int32_t> by_text;  // the tokens that can be written, sorted by their text
};

// Narrows `grammar`, which is null for plain text. Where no token satisfies both, the rest of the response follows `grammar`
// alone.
std::shared_ptr<const Grammar> with_copies(std::shared_ptr<const Grammar> grammar, CopySource source,
                                           std::shared_ptr<const CopyVocabulary> vocabulary);
std::shared_ptr<const Grammar> with_copies(std::shared_ptr<const Grammar> grammar, LinesSource source,
                                           std::shared_ptr<const CopyVocabulary> vocabulary);

std::shared_ptr<const Grammar> lines_grammar(LinesSource source, std::shared_ptr<const CopyVocabulary> vocabulary);

}  // namespace rhea
