// The format of a picture, by its first bytes. A file's name often has the wrong suffix.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string_view>

namespace rhea {

enum class PictureFormat : std::uint8_t { kNone, kJpeg, kPng, kWebp, kTiff, kBmp, kGif, kHeif, kPdf };

PictureFormat picture_format(std::string_view bytes);

// A file that is missing or cannot be read is none.
bool is_picture_file(const std::filesystem::path& path);

}  // namespace rhea
