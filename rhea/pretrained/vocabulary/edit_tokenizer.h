// Changes the added tokens of a model's tokenizer. The model's own files stay as they are: source.tokenizer becomes an edited
// copy in the cache, which the results of a run then carry.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <span>

namespace rhea {

// Tells whether it is a tokenizer.json, or can be written as one.
bool can_edit_tokenizer(const Pretrained& source);

// Gives the tokens the next free ids. They are not special, so that no program leaves them out of a response.
void add_to_tokenizer(Pretrained& source, std::span<const std::string> tokens, const std::filesystem::path& cache_folder);

// Makes special tokens ordinary added ones. A text keeps its ids.
void unmark_special_tokens(Pretrained& source, std::span<const std::string> tokens, const std::filesystem::path& cache_folder);

}  // namespace rhea
