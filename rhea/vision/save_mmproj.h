#pragma once

#include "rhea/vision/encoder_weights.h"

namespace rhea {

// Writes the encoder as the GGUF file that llama.cpp takes with --mmproj. `trained` has the fine-tune's tiling.
void save_mmproj(const std::filesystem::path& path, const EncoderWeights& weights, const ImageProcessor& trained);

}  // namespace rhea
