// Decoding and resizing, by librhea_pictures.so (rhea/vision/module), which is loaded for the first picture.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct Pixels {
  int width = 0;
  int height = 0;
  std::vector<std::uint8_t> rgb = {};  // [height, width, 3]
};

enum class ResizeFilter : std::uint8_t { kLanczos, kBicubic };

// Any thread may call it. Throws Error.
class PictureCodec {
 public:
  virtual ~PictureCodec() = default;
  // Decodes JPEG, PNG, WebP, TIFF or BMP, turns it upright, and puts it on white where it is transparent.
  [[nodiscard]] virtual Pixels decode(std::string_view bytes) const = 0;
  [[nodiscard]] virtual Pixels resize(const Pixels& pixels, int width, int height, ResizeFilter filter) const = 0;
  [[nodiscard]] virtual std::string encode_webp(const Pixels& pixels) const = 0;
};

const PictureCodec& picture_codec();

}  // namespace rhea
