#include "rhea/core/error.h"
#include "rhea/vision/module/decoders.h"

#include <webp/encode.h>

#include <memory>

namespace rhea {
namespace {

class LibraryCodec : public PictureCodec {
 public:
  // A file's name often has the wrong suffix.
  [[nodiscard]] Pixels decode(std::string_view bytes) const override {
    if (bytes.starts_with("\xFF\xD8")) {
      return turn_upright(decode_jpeg(bytes));
    }
    if (bytes.starts_with("\x89PNG")) {
      return turn_upright(decode_png(bytes));
    }
    if (bytes.starts_with("RIFF") && bytes.substr(0, 12).ends_with("WEBP")) {
      return turn_upright(decode_webp(bytes));
    }
    fail("it is no JPEG, PNG or WebP file. Convert other formats, such as HEIC, TIFF, GIF or PDF, to one of these");
  }

  [[nodiscard]] Pixels resize(const Pixels& pixels, int width, int height, ResizeFilter filter) const override {
    return resize_pixels(pixels, width, height, filter);
  }

  [[nodiscard]] std::string encode_webp(const Pixels& pixels) const override {
    constexpr float kQuality = 80;
    std::uint8_t* bytes = nullptr;
    const std::size_t size = WebPEncodeRGB(pixels.rgb.data(), pixels.width, pixels.height, 3 * pixels.width, kQuality, &bytes);
    const std::unique_ptr<std::uint8_t, decltype(&WebPFree)> owner(bytes, WebPFree);
    if (size == 0) {
      fail("cannot encode {} x {} pixels as WebP", pixels.width, pixels.height);
    }
    return {reinterpret_cast<const char*>(bytes), size};
  }
};

}  // namespace
}  // namespace rhea

extern "C" __attribute__((visibility("default"))) const rhea::PictureCodec* rhea_picture_codec() {
  static const rhea::LibraryCodec codec;
  return &codec;
}
