#include "rhea/core/error.h"
#include "rhea/vision/module/decoders.h"

#include <tiffio.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>

namespace rhea {
namespace {

// What libtiff's callbacks work on.
struct TiffInput {
  std::string_view bytes;
  std::uint64_t position = 0;
  std::string failure = {};
};

tmsize_t read_tiff_bytes(thandle_t handle, void* out, tmsize_t count) {
  auto& input = *static_cast<TiffInput*>(handle);
  const std::string_view piece = input.bytes.substr(std::min(input.position, input.bytes.size()), count);
  std::memcpy(out, piece.data(), piece.size());
  input.position += piece.size();
  return std::ssize(piece);
}

toff_t seek_tiff(thandle_t handle, toff_t offset, int whence) {
  auto& input = *static_cast<TiffInput*>(handle);
  const std::array<std::uint64_t, 3> starts = {0, input.position, input.bytes.size()};  // SEEK_SET, SEEK_CUR, SEEK_END
  input.position = starts.at(whence) + offset;
  return input.position;
}

int map_tiff(thandle_t handle, void** base, toff_t* size) {
  const std::string_view bytes = static_cast<TiffInput*>(handle)->bytes;
  *base = const_cast<char*>(bytes.data());  // NOLINT(*-const-cast): libtiff only reads it
  *size = bytes.size();
  return 1;
}

int keep_tiff_error(TIFF* /*tiff*/, void* input, const char* /*module*/, const char* format, va_list arguments) {
  if (std::string& failure = static_cast<TiffInput*>(input)->failure; failure.empty()) {
    std::array<char, 256> message{};
    failure = std::vsnprintf(message.data(), message.size(), format, arguments) > 0 ? message.data() : format;
  }
  return 1;
}

// The codecs of faxes and JPEG only warn where they make up pixels. Scanners cause the other warnings.
int keep_warning_of_lost_pixels(TIFF* tiff, void* input, const char* module, const char* format, va_list arguments) {
  std::array<char, 256> message{};
  va_list copy;
  va_copy(copy, arguments);
  const bool is_written = std::vsnprintf(message.data(), message.size(), format, copy) > 0;
  va_end(copy);
  const std::string_view text = message.data();
  const bool has_lost =
      is_written && (text.find("remature") != std::string_view::npos || text.starts_with("Line length mismatch"));
  return has_lost ? keep_tiff_error(tiff, input, module, format, arguments) : 1;
}

using TiffFile = std::unique_ptr<TIFF, decltype(&TIFFClose)>;

TiffFile open_tiff(TiffInput& input) {
  const std::unique_ptr<TIFFOpenOptions, decltype(&TIFFOpenOptionsFree)> options(TIFFOpenOptionsAlloc(), TIFFOpenOptionsFree);
  constexpr tmsize_t kLargestBuffer = 1 << 30;
  TIFFOpenOptionsSetMaxSingleMemAlloc(options.get(), kLargestBuffer);
  TIFFOpenOptionsSetErrorHandlerExtR(options.get(), keep_tiff_error, &input);
  TIFFOpenOptionsSetWarningHandlerExtR(options.get(), keep_warning_of_lost_pixels, &input);
  const auto write = [](thandle_t, void*, tmsize_t) { return tmsize_t{-1}; };
  const auto close = [](thandle_t) { return 0; };
  const auto unmap = [](thandle_t, void*, toff_t) {};
  const auto size = [](thandle_t handle) { return toff_t{static_cast<TiffInput*>(handle)->bytes.size()}; };
  return {TIFFClientOpenExt("file", "r", &input, read_tiff_bytes, write, seek_tiff, close, size, map_tiff, unmap, options.get()),
          TIFFClose};
}

template <class T>
T tiff_field(TIFF* tiff, std::uint32_t tag) {
  T value = 0;
  TIFFGetFieldDefaulted(tiff, tag, &value);
  return value;
}

// Previews and masks are no pages.
void require_one_page(TIFF* tiff) {
  int pages = 1;
  while (TIFFReadDirectory(tiff) != 0) {
    pages += (tiff_field<std::uint32_t>(tiff, TIFFTAG_SUBFILETYPE) & (FILETYPE_REDUCEDIMAGE | FILETYPE_MASK)) == 0 ? 1 : 0;
  }
  if (pages > 1) {
    fail("it is a TIFF file of {} pages. Make a picture of each with libtiff's tools: tiffsplit FILE NAME", pages);
  }
}

int multiplied_on_white(int color, int alpha) {
  return std::min(255, color + 255 - alpha);
}

int without_fourth(int color, int /*fourth*/) {
  return color;
}

// Returns how a color is put on white. libtiff is told that colors are multiplied by their alpha, so that it leaves them alone.
auto keep_stored_colors(TIFF* tiff) {
  std::uint16_t count = 0;
  const std::uint16_t* kinds = nullptr;
  TIFFGetFieldDefaulted(tiff, TIFFTAG_EXTRASAMPLES, &count, &kinds);
  if (count > 0 && *kinds == EXTRASAMPLE_UNSPECIFIED) {
    return &without_fourth;
  }
  if (count != 1 || *kinds != EXTRASAMPLE_UNASSALPHA) {
    return &multiplied_on_white;
  }
  const std::uint16_t multiplied = EXTRASAMPLE_ASSOCALPHA;
  TIFFSetField(tiff, TIFFTAG_EXTRASAMPLES, 1, &multiplied);
  return &on_white;
}

}  // namespace

Pixels decode_tiff(std::string_view bytes) {
  TiffInput input{bytes};
  const auto require = [&input](bool holds) {
    if (!holds || !input.failure.empty()) {
      fail("the TIFF file is truncated, corrupt or of a rare kind ({})", input.failure);
    }
  };
  const TiffFile file = open_tiff(input);
  input.failure = file != nullptr ? "" : input.failure;  // about a tag that libtiff can do without
  require(file != nullptr);
  TIFF* tiff = file.get();
  const auto width = tiff_field<std::uint32_t>(tiff, TIFFTAG_IMAGEWIDTH);
  const auto height = tiff_field<std::uint32_t>(tiff, TIFFTAG_IMAGELENGTH);
  const int orientation = tiff_field<std::uint16_t>(tiff, TIFFTAG_ORIENTATION);
  Pixels pixels = allocate_pixels(width, height, 4);
  const auto blend = keep_stored_colors(tiff);
  auto* rgba = reinterpret_cast<std::uint32_t*>(pixels.rgb.data());
  require(TIFFReadRGBAImageOriented(tiff, width, height, rgba, orientation, 1) != 0);  // as stored, since it cannot transpose
  require_one_page(tiff);
  blend_fourth_channel(pixels, blend);
  return turn_upright(std::move(pixels), orientation);
}

}  // namespace rhea
