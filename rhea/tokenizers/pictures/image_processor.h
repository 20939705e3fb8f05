// What transformers' image processor says about a picture's tokens. Its files lie beside the tokenizer's and travel with them, so
// training, inference and exports have one setting.
#pragma once

#include "rhea/core/pictures/picture.h"

#include <array>
#include <filesystem>
#include <memory>

namespace rhea {

inline constexpr const char* kImageProcessorName = "preprocessor_config.json";
inline constexpr const char* kProcessorName = "processor_config.json";  // whose "image_processor" replaces that file
inline constexpr const char* kTrainedImageTokensKey = "rhea_image_tokens";
inline constexpr std::int64_t kUsualPatchTokens = 256;  // the default of model.image_tokens for small pictures

struct PixelSize {
  int width = 0;
  int height = 0;
};

struct ImageProcessor {
  // kTiles: square tiles and an overview, as in SmolVLM. kPatches: one grid of any shape, as in Qwen.
  enum class Kind : std::uint8_t { kTiles, kPatches };

  Kind kind = Kind::kTiles;
  int cell_pixels = 0;       // the side of a tile or a token
  int cell_tokens = 1;       // of a tile
  int tiles_per_edge = 1;    // of a picture's longer side
  double fewest_pixels = 0;  // of kPatches
  double most_pixels = 0;
  std::array<float, 3> mean = {};
  std::array<float, 3> deviation = {};
  std::int64_t trained_tokens = 0;  // model.image_tokens of a fine-tune on pictures; 0: it is none

  [[nodiscard]] TiledPicture tile(const Picture& picture) const;
  // Returns the text that stands for the picture, with pad_token() for each row of its features.
  [[nodiscard]] std::string expand(const TiledPicture& picture) const;
  [[nodiscard]] std::string_view pad_token() const;
  // Returns what the chat template writes for a picture.
  [[nodiscard]] std::string_view mark() const;
};

// Returns the size to which kTiles first scales a picture that it divides.
PixelSize with_longest_edge(const Picture& picture, int edge);

// Returns null if the folder has no processor that Rhea computes the same as.
std::shared_ptr<const ImageProcessor> read_image_processor(const std::filesystem::path& folder);

}  // namespace rhea
