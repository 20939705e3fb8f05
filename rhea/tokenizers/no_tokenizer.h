// The tokenizer of a run that reads no text.
#pragma once

#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

// It has no file and the hash 0, and must not be asked to encode or decode.
std::unique_ptr<Tokenizer> no_tokenizer();

}  // namespace rhea
