// Converts between the tags of pictures and their ids (core/pictures/picture.h), for Tokenizer.
#pragma once

#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

inline constexpr const char* kSeesNoPictures =
    "this model cannot see pictures. Rhea has the image encoders of SmolVLM, Qwen3-VL and Qwen3.5, in Hugging Face folders with "
    "their preprocessor_config.json";

inline constexpr const char* kLacksPicture = "the prompt has no picture, though the model was fine-tuned on pictures";
// Tells whether that holds.
bool lacks_picture(const Tokenizer& tokenizer, std::span<const std::int32_t> prompt);

// All tokens of a picture have the span of its tag. Throws UsageError if the tokenizer has no image processor.
std::vector<LocatedToken> encode_with_pictures(const Tokenizer& tokenizer, std::string_view text);

// Spells each whole picture as its tag, unless special tokens are skipped.
std::string decode_with_pictures(const Tokenizer& tokenizer, std::span<const std::int32_t> ids, bool skip_special_tokens);

// Returns 1 + the largest id that the tokenizer can give, which decides how wide ids are stored.
std::int64_t end_of_ids(const Tokenizer& tokenizer);

}  // namespace rhea
