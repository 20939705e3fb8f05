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
Pixels decode_tiff(std::string_view bytes);
Pixels decode_bmp(std::string_view bytes);

// Throws Error if they are too many.
Pixels allocate_pixels(std::int64_t width, std::int64_t height, int channels);
// Turns four channels into three, each of which is blend(channel, fourth).
void blend_fourth_channel(Pixels& pixels, int (*blend)(int, int));
int on_white(int color, int alpha);

Pixels turn_upright(StoredPixels stored);
// Takes EXIF's and TIFF's value from 1, which is upright, to 8.
Pixels turn_upright(Pixels stored, std::size_t orientation);

// Gives the values of Pillow when that resizes the width first, as torchvision does. libtorch has no Lanczos filter in all
// versions that Rhea builds with.
Pixels resize_pixels(const Pixels& pixels, int width, int height, ResizeFilter filter);

}  // namespace rhea
