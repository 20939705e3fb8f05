// The image encoder and the image processor of a pretrained model.
#pragma once

#include "rhea/pretrained/pretrained.h"
#include "rhea/vision/feature_cache.h"

namespace rhea {

// Returns null if the model has no encoder that Rhea can run. Reads nothing yet.
std::shared_ptr<FeatureCache> open_image_encoder(const Pretrained& source);

// Tells whether a model with this config.json has one.
bool has_image_encoder(const std::filesystem::path& config);

bool is_trained_on_pictures(const Pretrained& source);

// Returns the encoder that a GGUF export can have beside it: one that Rhea can run.
std::optional<EncoderWeights> exported_encoder(const Pretrained& source);

// Gives the model a copy of its tokenizer's files whose processor makes at most this many tokens of a picture, also in
// transformers. 0 is as in model.image_tokens. Throws UsageError.
void set_image_tokens(Pretrained& source, std::int64_t tokens, const std::filesystem::path& cache_folder);

}  // namespace rhea
