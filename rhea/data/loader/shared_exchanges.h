// Finds the records that repeat an exchange of another, as those of a request log do in their history.
//
// Equal text alone does not make two exchanges the same: "Thanks" and "You're welcome" occur in many conversations, and "Urgent?"
// and "Yes" are about what came before. So what counts is whether the records that hold an exchange agree on the others around
// it.
#pragma once

#include "rhea/data/sample_formats/prompt_hashes.h"

namespace rhea {

// Gives the records of each conversation the split hash of its beginning. A conversation of more than half of all records stays
// divided, since it could not be held out.
void join_conversations(std::span<const PromptHashes> records, std::span<std::uint64_t> split_hashes);

// The first `trained` records are trained on. Returns for each other record how many of its exchanges follow the last one that
// they hold.
std::vector<std::size_t> count_new_exchanges(std::span<const PromptHashes> records, std::size_t trained);

}  // namespace rhea
