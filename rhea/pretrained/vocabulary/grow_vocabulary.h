// Gives a model rows for added tokens, as transformers' resize_token_embeddings() does. Its files stay as they are.
//
// A new row is the mean of the others, so the model predicts the old tokens almost as before. An adapter or a checkpoint stores
// no size: its base grows to hold the tokens that it has trained, and a run trains all tokens that it adds.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <span>

namespace rhea {

std::int64_t vocab_size_of(const Pretrained& source);

// Returns the tokens whose rows an adapter folder has trained.
std::vector<std::int32_t> tokens_of_adapter(const std::filesystem::path& adapter);

// Both leave a model alone that is large enough.
void grow_vocabulary(Pretrained& source, std::int64_t vocab_size);
void grow_for_tokens(Pretrained& source, std::span<const std::int32_t> ids);

}  // namespace rhea
