#include "rhea/core/pictures/picture_format.h"

#include <algorithm>
#include <array>
#include <fstream>
#include <string>

namespace rhea {
namespace {

struct PictureSignature {
  std::string_view pattern;  // ? stands for any byte
  PictureFormat format;
};

constexpr auto kPictureSignatures = std::to_array<PictureSignature>({
    {"\xFF\xD8", PictureFormat::kJpeg},
    {"\x89PNG", PictureFormat::kPng},
    {"RIFF????WEBP", PictureFormat::kWebp},
    {{"II*\0", 4}, PictureFormat::kTiff},
    {{"MM\0*", 4}, PictureFormat::kTiff},
    {{"II+\0", 4}, PictureFormat::kTiff},  // BigTIFF
    {{"MM\0+", 4}, PictureFormat::kTiff},
    {{"BM?????????????\0\0\0", 18}, PictureFormat::kBmp},  // the high bytes of its header's size
    {"GIF8?a", PictureFormat::kGif},
    {"????ftyphei", PictureFormat::kHeif},
    {"????ftypmif1", PictureFormat::kHeif},
    {"????ftypavif", PictureFormat::kHeif},
    {"%PDF-", PictureFormat::kPdf},
});

}  // namespace

PictureFormat picture_format(std::string_view bytes) {
  const auto fits = [](char expected, char byte) { return expected == '?' || expected == byte; };
  for (const auto& [pattern, format] : kPictureSignatures) {
    if (std::ranges::equal(pattern, bytes.substr(0, pattern.size()), fits)) {
      return format;
    }
  }
  return PictureFormat::kNone;
}

bool is_picture_file(const std::filesystem::path& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) {
    return false;
  }
  std::string head(32, '?');
  std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head));
  return picture_format(head) != PictureFormat::kNone;
}

}  // namespace rhea
