#include "rhea/vision/module/decoders.h"

#include <algorithm>

namespace rhea {
namespace {

// Returns EXIF's value from 1, which is upright, to 8. As in viewers, corrupt metadata turns nothing.
std::size_t orientation_of(std::string_view exif) {
  constexpr std::size_t kOrientationTag = 0x0112;
  constexpr std::size_t kEntryBytes = 12;
  if (exif.starts_with(std::string_view("Exif\0\0", 6))) {
    exif.remove_prefix(6);
  }
  const auto number = [exif](std::size_t offset, std::size_t bytes) {
    std::size_t value = 0;
    for (std::size_t i = 0; i < bytes && offset + bytes <= exif.size(); ++i) {
      value = (value << 8U) | static_cast<unsigned char>(exif[offset + (exif.starts_with("MM") ? i : bytes - 1 - i)]);
    }
    return value;
  };
  const std::size_t directory = number(4, 4);
  for (std::size_t i = 0; i < number(directory, 2); ++i) {
    const std::size_t entry = directory + 2 + (i * kEntryBytes);
    if (number(entry, 2) == kOrientationTag) {
      const bool is_long = number(entry + 2, 2) == 4;
      return number(entry + 8, is_long ? 4 : 2);
    }
  }
  return 1;
}

}  // namespace

Pixels turn_upright(StoredPixels stored) {
  return turn_upright(std::move(stored.pixels), orientation_of(stored.exif));
}

Pixels turn_upright(Pixels stored, std::size_t orientation) {
  if (orientation < 2 || orientation > 8) {
    return stored;
  }
  const bool transposes = orientation >= 5;
  const bool mirrors_x = orientation == 2 || orientation == 3 || orientation >= 7;
  const bool mirrors_y = orientation == 3 || orientation == 4 || orientation == 6 || orientation == 7;
  const std::int64_t width = stored.width;
  const std::int64_t height = stored.height;
  Pixels upright = stored;
  if (transposes) {
    std::swap(upright.width, upright.height);
  }
  for (std::int64_t y = 0; y < height; ++y) {
    for (std::int64_t x = 0; x < width; ++x) {
      const std::int64_t to_x = mirrors_x ? width - 1 - x : x;
      const std::int64_t to_y = mirrors_y ? height - 1 - y : y;
      const std::int64_t to = transposes ? (to_x * height) + to_y : (to_y * width) + to_x;
      std::copy_n(&stored.rgb[3 * ((y * width) + x)], 3, &upright.rgb[3 * to]);
    }
  }
  return upright;
}

}  // namespace rhea
