// Finds the examples of a corpus that have the same prompt: the tokens before the first target.
#pragma once

#include "rhea/data/token_files/token_corpus.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace rhea {

// Returns nothing for a text, which has no prompt.
std::optional<std::uint64_t> prompt_hash(const TokenCorpus& corpus, std::int64_t document);

// Returns, for each item of `item_size` documents, the first item with the same prompt; empty if no prompt is repeated.
//
// A prompt that much of the dataset has, such as "Write a poem", is an instruction rather than a question. Holding it out as a
// whole would remove a task from training, so each of its items stands for itself.
std::vector<std::int64_t> first_with_same_prompt(const TokenCorpus& corpus, std::int64_t item_size);

}  // namespace rhea
