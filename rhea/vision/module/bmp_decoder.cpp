// Windows bitmaps without compression, as scanners and screenshots have them.
#include "rhea/core/error.h"
#include "rhea/vision/module/decoders.h"

#include <array>
#include <cstring>

namespace rhea {
namespace {

constexpr std::size_t kBmpFileHeader = 14;
constexpr std::size_t kBmpInfoHeader = 40;

using ChannelMasks = std::array<std::uint32_t, 4>;  // of red, green, blue and alpha

std::uint32_t bmp_number(std::string_view bytes, std::size_t offset, std::size_t size) {
  if (offset + size > bytes.size()) {
    fail("the BMP file is truncated or corrupt");
  }
  std::uint32_t value = 0;
  std::memcpy(&value, bytes.data() + offset, size);
  return value;
}

struct BmpHeader {
  explicit BmpHeader(std::string_view bytes)
      : pixels_at(bmp_number(bytes, 10, 4)),
        size(bmp_number(bytes, 14, 4)),
        width(static_cast<std::int32_t>(bmp_number(bytes, 18, 4))),
        height(static_cast<std::int32_t>(bmp_number(bytes, 22, 4))),
        bits(bmp_number(bytes, 28, 2)),
        compression(bmp_number(bytes, 30, 4)) {}

  [[nodiscard]] bool has_masks() const { return compression == 3 && bits >= 16; }
  [[nodiscard]] bool has_palette() const { return bits == 1 || bits == 4 || bits == 8; }

  std::size_t pixels_at;
  std::size_t size;
  std::int64_t width;
  std::int64_t height;  // negative: the first row is the top one
  std::size_t bits;
  std::uint32_t compression;
};

ChannelMasks bmp_masks(std::string_view bytes, const BmpHeader& header) {
  if (!header.has_masks()) {
    return header.bits == 16 ? ChannelMasks{0x7C00, 0x3E0, 0x1F, 0} : ChannelMasks{0xFF0000, 0xFF00, 0xFF, 0};
  }
  ChannelMasks masks{};
  const std::size_t count = header.size >= kBmpInfoHeader + sizeof masks ? 4 : 3;
  for (std::size_t i = 0; i < count; ++i) {
    masks.at(i) = bmp_number(bytes, kBmpFileHeader + kBmpInfoHeader + (4 * i), 4);
  }
  return masks;
}

std::uint32_t bmp_color(std::string_view bytes, const BmpHeader& header, std::size_t row_at, std::size_t x) {
  const std::size_t bit = x * header.bits;
  if (!header.has_palette()) {
    return bmp_number(bytes, row_at + (bit / 8), header.bits / 8);
  }
  const std::size_t index = (bmp_number(bytes, row_at + (bit / 8), 1) >> (8 - header.bits - (bit % 8))) % (1U << header.bits);
  return bmp_number(bytes.substr(0, header.pixels_at), kBmpFileHeader + header.size + (4 * index), 3);
}

// An absent channel is full, as alpha must be.
std::uint8_t masked_channel(std::uint32_t color, std::uint32_t mask) {
  return mask == 0 ? 255 : static_cast<std::uint8_t>(std::uint64_t{color & mask} * 255 / mask);
}

}  // namespace

Pixels decode_bmp(std::string_view bytes) {
  const BmpHeader header(bytes);
  const bool has_known_bits = header.has_palette() || header.bits == 16 || header.bits == 24 || header.bits == 32;
  if (header.size < kBmpInfoHeader || !has_known_bits || (header.compression != 0 && !header.has_masks()) || header.width <= 0 ||
      header.height == 0) {
    fail("the BMP file is compressed, corrupt or of a rare kind. Convert it to PNG");
  }
  Pixels pixels = allocate_pixels(header.width, std::abs(header.height), 4);
  const ChannelMasks masks = bmp_masks(bytes, header);
  const std::size_t row_bytes = ((pixels.width * header.bits) + 31) / 32 * 4;
  auto out = pixels.rgb.begin();
  for (int y = 0; y < pixels.height; ++y) {
    const std::size_t row_at = header.pixels_at + (row_bytes * (header.height < 0 ? y : pixels.height - 1 - y));
    for (int x = 0; x < pixels.width; ++x) {
      const std::uint32_t color = bmp_color(bytes, header, row_at, x);
      for (const std::uint32_t mask : masks) {
        *out++ = masked_channel(color, mask);
      }
    }
  }
  blend_fourth_channel(pixels, on_white);
  return pixels;
}

}  // namespace rhea
