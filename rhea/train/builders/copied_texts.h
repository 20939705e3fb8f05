// Keeps the validation texts out of the loss that training has too.
#pragma once

#include "rhea/data/loader/trained_examples.h"
#include "rhea/train/build.h"

namespace rhea {

// Returns the set without them, and warns of their number. Plain text follows the rules of tokenizers/overlap/near_copies.h, and
// texts among chats count only as exact duplicates. A set that has no others stays whole. Also warns of examples whose prompt is
// trained on. All ranks get the same set.
HeldOutSet without_copied_texts(HeldOutSet validation, const DatasetConfig& config, const Dataset& dataset,
                                const Tokenizer& tokenizer);

}  // namespace rhea
