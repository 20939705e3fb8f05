// Brings a response that runs long to a valid end, where a length limit would cut it off.
#pragma once

#include "rhea/inference/grammar/copy_grammar.h"

namespace rhea {

struct ClosingRule {
  std::int64_t free_tokens = 0;
  std::string closers = {};   // single characters, from the most final on
  ThoughtShape thought = {};  // which stays free
};

// After the free tokens, the model must take an end token wherever `grammar` allows one, and else the first closer that it
// allows.
std::shared_ptr<const Grammar> closing_grammar(std::shared_ptr<const Grammar> grammar, ClosingRule rule,
                                               std::shared_ptr<const CopyVocabulary> vocabulary);

}  // namespace rhea
