#pragma once

#include "rhea/data/pictures/picture_codec.h"

namespace rhea {

struct StoredPixels {
  Pixels pixels;
  std::string exif = {};
};

// These throw Error for a file that is truncated, corrupt or too large.
StoredPixels decode_jpeg(std::string_view bytes);
StoredPixels decode_png(std::string_view bytes);
StoredPixels decode_webp(std::string_view bytes);

Pixels turn_upright(StoredPixels stored);

// Gives the values of Pillow when that resizes the width first, as torchvision does. libtorch has no Lanczos filter in all
// versions that Rhea builds with.
Pixels resize_pixels(const Pixels& pixels, int width, int height, ResizeFilter filter);

}  // namespace rhea
