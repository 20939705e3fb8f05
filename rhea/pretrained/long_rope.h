// Keeps a LongRoPE model on the factors that it was fine-tuned with. Other programs switch between the short and the long factors
// by the length of the text or of the context, and a fine-tune that gets the other list loses much of what it has learned.
// For models without LongRoPE, nothing here has an effect.
#pragma once

#include "rhea/pretrained/pretrained.h"

#include <cstdint>
#include <filesystem>
#include <optional>

namespace rhea {

// Returns the longest text that the short factors are for; nothing unless the model has two different lists.
std::optional<std::int64_t> long_rope_limit(const ModelArgs& args);

// Returns `args` with the chosen list in place of both.
ModelArgs with_rope_factors(ModelArgs args, RopeFactors factors);

// Sets source.rope_factors to those of the checkpoint, adapter/ or model/ in `folder`: as its rhea.json says, else as the
// training.seq_len of its run implies. A folder that has neither changes nothing.
void adopt_rope_factors(const std::filesystem::path& folder, Pretrained& source);

// Chooses base.rope_factors by `seq_len` unless earlier training has, and warns of what follows from the choice.
void choose_rope_factors(Pretrained& base, std::int64_t seq_len);

// Warns if `context` exceeds the limit, unless the model was fine-tuned with the long factors.
void warn_of_long_context(const Pretrained& source, std::int64_t context);

// Returns `args` as an export of `source` has them. After training with the long factors, these replace the short ones, so every
// program uses them. The short factors never replace the long ones, which would cost the model its long context.
ModelArgs with_exported_rope_factors(ModelArgs args, const Pretrained& source);

}  // namespace rhea
