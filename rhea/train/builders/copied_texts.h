// Warns of validation texts that training has too, by the rules of tokenizers/overlap/near_copies.h.
#pragma once

#include "rhea/data/loader/split.h"
#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

// Reads the training texts once, and caches the result. Of many validation texts it checks a sample.
void warn_of_copied_texts(std::span<const CorpusSplit> training, std::span<const CorpusSplit> validation,
                          const Tokenizer& tokenizer);

}  // namespace rhea
