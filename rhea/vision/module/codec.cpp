#include "rhea/core/error.h"
#include "rhea/core/pictures/picture_format.h"
#include "rhea/vision/module/decoders.h"

#include <webp/encode.h>

#include <memory>

namespace rhea {
namespace {

class LibraryCodec : public PictureCodec {
 public:
  [[nodiscard]] Pixels decode(std::string_view bytes) const override {
    switch (picture_format(bytes)) {
      case PictureFormat::kJpeg: return turn_upright(decode_jpeg(bytes));
      case PictureFormat::kPng: return turn_upright(decode_png(bytes));
      case PictureFormat::kWebp: return turn_upright(decode_webp(bytes));
      case PictureFormat::kTiff: return decode_tiff(bytes);
      case PictureFormat::kBmp: return decode_bmp(bytes);
      case PictureFormat::kHeif: fail("it is a HEIC or AVIF file. Convert it with libheif: heif-convert FILE NAME.jpg");
      case PictureFormat::kPdf:
        fail("it is a PDF file. Make a picture of each page with Poppler: pdftoppm -png -r 150 FILE NAME");
      default: fail("it is no JPEG, PNG, WebP, TIFF or BMP file. Convert it to one of these");
    }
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
