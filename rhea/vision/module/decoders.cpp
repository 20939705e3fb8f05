// The libraries' error handlers must not return. They throw through the C frames, which have unwind tables on Linux.
#include "rhea/vision/module/decoders.h"

#include "rhea/core/error.h"
#include "rhea/core/pictures/picture.h"

#include <cstdio>  // jpeglib.h needs it

#include <jpeglib.h>

#include <jerror.h>
#include <png.h>
#include <webp/decode.h>
#include <webp/demux.h>

#include <array>
#include <cstring>
#include <memory>

namespace rhea {
namespace {

// JPEG stores CMYK inverted.
int with_black(int color, int black) {
  return ((color * black) + 127) / 255;
}

[[noreturn]] void throw_jpeg_error(j_common_ptr decoder) {
  std::array<char, JMSG_LENGTH_MAX> message{};
  decoder->err->format_message(decoder, message.data());
  fail("the JPEG file is truncated or corrupt ({})", message.data());
}

// libjpeg only warns where it makes up pixels. Cameras cause its other warnings.
void throw_on_lost_pixels(j_common_ptr decoder, int /*level*/) {
  const int code = decoder->err->msg_code;
  if (code == JWRN_JPEG_EOF || code == JWRN_HIT_MARKER || code == JWRN_HUFF_BAD_CODE || code == JWRN_MUST_RESYNC) {
    throw_jpeg_error(decoder);
  }
}

std::string exif_of_jpeg(const jpeg_decompress_struct& decoder) {
  for (jpeg_saved_marker_ptr marker = decoder.marker_list; marker != nullptr; marker = marker->next) {
    std::string data(reinterpret_cast<const char*>(marker->data), marker->data_length);
    if (data.starts_with("Exif")) {
      return data;
    }
  }
  return {};
}

[[noreturn]] void throw_png_error(png_structp /*png*/, png_const_charp message) {
  fail("the PNG file is truncated or corrupt ({})", message);
}

void read_png_bytes(png_structp png, png_bytep out, std::size_t count) {
  auto& rest = *static_cast<std::string_view*>(png_get_io_ptr(png));
  if (count > rest.size()) {
    throw_png_error(png, "it ends too early");
  }
  std::memcpy(out, rest.data(), count);
  rest.remove_prefix(count);
}

struct PngReader {
  png_structp png = png_create_read_struct(PNG_LIBPNG_VER_STRING, nullptr, throw_png_error, [](png_structp, png_const_charp) {});
  png_infop info = png_create_info_struct(png);

  PngReader() = default;
  PngReader(const PngReader&) = delete;
  PngReader& operator=(const PngReader&) = delete;
  ~PngReader() { png_destroy_read_struct(&png, &info, nullptr); }
};

std::string exif_of_webp(const WebPData& data) {
  const std::unique_ptr<WebPDemuxer, decltype(&WebPDemuxDelete)> chunks(WebPDemux(&data), WebPDemuxDelete);
  WebPChunkIterator found{};
  if (chunks == nullptr || WebPDemuxGetChunk(chunks.get(), "EXIF", 1, &found) == 0) {
    return {};
  }
  std::string exif(reinterpret_cast<const char*>(found.chunk.bytes), found.chunk.size);
  WebPDemuxReleaseChunkIterator(&found);
  return exif;
}

}  // namespace

Pixels allocate_pixels(std::int64_t width, std::int64_t height, int channels) {
  constexpr std::int64_t kMostMegapixels = 120;
  if (width > kLongestPictureSide || height > kLongestPictureSide || width * height > kMostMegapixels * 1'000'000) {
    fail("it has {} x {} pixels, but the limit is {} per side and {} million in all. Scale it down", width, height,
         kLongestPictureSide, kMostMegapixels);
  }
  return {static_cast<int>(width), static_cast<int>(height), std::vector<std::uint8_t>(width * height * channels)};
}

void blend_fourth_channel(Pixels& pixels, int (*blend)(int, int)) {
  const std::size_t count = pixels.rgb.size() / 4;
  for (std::size_t i = 0; i < count; ++i) {
    const int fourth = pixels.rgb[(4 * i) + 3];
    for (std::size_t channel = 0; channel < 3; ++channel) {
      pixels.rgb[(3 * i) + channel] = static_cast<std::uint8_t>(blend(pixels.rgb[(4 * i) + channel], fourth));
    }
  }
  pixels.rgb.resize(3 * count);
}

int on_white(int color, int alpha) {
  return ((color * alpha) + (255 * (255 - alpha)) + 127) / 255;
}

StoredPixels decode_jpeg(std::string_view bytes) {
  jpeg_error_mgr errors{};
  jpeg_decompress_struct decoder{};
  decoder.err = jpeg_std_error(&errors);
  errors.error_exit = throw_jpeg_error;
  errors.emit_message = throw_on_lost_pixels;
  jpeg_create_decompress(&decoder);
  const std::unique_ptr<jpeg_decompress_struct, decltype(&jpeg_destroy_decompress)> owner(&decoder, jpeg_destroy_decompress);
  jpeg_mem_src(&decoder, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
  jpeg_save_markers(&decoder, JPEG_APP0 + 1, 0xFFFF);
  jpeg_read_header(&decoder, TRUE);
  const bool is_cmyk = decoder.num_components == 4;
  decoder.out_color_space = is_cmyk ? JCS_CMYK : JCS_RGB;
  StoredPixels stored{allocate_pixels(decoder.image_width, decoder.image_height, is_cmyk ? 4 : 3), exif_of_jpeg(decoder)};
  jpeg_start_decompress(&decoder);
  const std::size_t row_bytes = stored.pixels.rgb.size() / decoder.output_height;
  while (decoder.output_scanline < decoder.output_height) {
    JSAMPROW row = &stored.pixels.rgb[decoder.output_scanline * row_bytes];
    jpeg_read_scanlines(&decoder, &row, 1);
  }
  if (is_cmyk) {
    blend_fourth_channel(stored.pixels, with_black);
  }
  return stored;
}

StoredPixels decode_png(std::string_view bytes) {
  const PngReader reader;
  const auto& [png, info] = reader;
  png_set_read_fn(png, &bytes, read_png_bytes);
  png_read_info(png, info);
  StoredPixels stored{allocate_pixels(png_get_image_width(png, info), png_get_image_height(png, info), 4)};
  png_set_expand(png);
  png_set_strip_16(png);
  png_set_gray_to_rgb(png);
  png_set_add_alpha(png, 0xFFFF, PNG_FILLER_AFTER);
  png_set_interlace_handling(png);
  png_read_update_info(png, info);
  std::vector<png_bytep> rows(stored.pixels.height);
  for (std::size_t row = 0; row < rows.size(); ++row) {
    rows[row] = &stored.pixels.rgb[row * stored.pixels.width * 4];
  }
  png_read_image(png, rows.data());
  png_read_end(png, info);
  png_uint_32 exif_bytes = 0;
  png_bytep exif = nullptr;
  if (png_get_eXIf_1(png, info, &exif_bytes, &exif) != 0) {
    stored.exif.assign(reinterpret_cast<const char*>(exif), exif_bytes);
  }
  blend_fourth_channel(stored.pixels, on_white);
  return stored;
}

StoredPixels decode_webp(std::string_view bytes) {
  const WebPData data{reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()};
  WebPBitstreamFeatures features{};
  if (WebPGetFeatures(data.bytes, data.size, &features) != VP8_STATUS_OK || features.has_animation != 0) {
    fail("the WebP file is corrupt, or an animation");
  }
  StoredPixels stored{allocate_pixels(features.width, features.height, 4), exif_of_webp(data)};
  if (WebPDecodeRGBAInto(data.bytes, data.size, stored.pixels.rgb.data(), stored.pixels.rgb.size(), 4 * features.width) ==
      nullptr) {
    fail("the WebP file is truncated or corrupt");
  }
  blend_fourth_channel(stored.pixels, on_white);
  return stored;
}

}  // namespace rhea
