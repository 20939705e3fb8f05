// Saves a grid of gray images as a PNG file, without compression.
#pragma once

#include <rhea/core/files.h>
#include <rhea/core/log.h>

#include <ATen/TensorOperators.h>
#include <ATen/core/Tensor.h>

namespace flow {

inline std::string big_endian(std::uint64_t value) {
  return {static_cast<char>(value >> 24), static_cast<char>(value >> 16), static_cast<char>(value >> 8),
          static_cast<char>(value)};
}

inline std::string png_chunk(const std::string& type, const std::string& data) {
  std::uint32_t crc = 0xffffffff;
  for (const unsigned char byte : type + data) {
    crc ^= byte;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc >> 1) ^ ((crc & 1) * 0xedb88320);
    }
  }
  return big_endian(data.size()) + type + data + big_endian(~crc);
}

// Returns a zlib stream with a stored block for each row. pixels [height, width] is uint8 and contiguous.
inline std::string png_rows(const at::Tensor& pixels) {
  constexpr std::uint32_t kAdlerModulus = 65521;
  std::string stream = "\x78\x01";
  std::uint32_t sum = 1;
  std::uint32_t sum_of_sums = 0;
  for (std::int64_t y = 0; y < pixels.size(0); ++y) {
    const std::string row = '\0' + std::string(static_cast<const char*>(pixels[y].const_data_ptr()), pixels.size(1));
    const std::size_t size = row.size();
    stream += {static_cast<char>(y + 1 == pixels.size(0)), static_cast<char>(size), static_cast<char>(size >> 8),
               static_cast<char>(~size), static_cast<char>(~size >> 8)};
    stream += row;
    for (const unsigned char byte : row) {
      sum = (sum + byte) % kAdlerModulus;
      sum_of_sums = (sum_of_sums + sum) % kAdlerModulus;
    }
  }
  return stream + big_endian((sum_of_sums << 16) | sum);
}

// images [rows, columns, height, width] has values from -1 to 1.
inline void save_picture(const at::Tensor& images, const std::filesystem::path& path) {
  const at::Tensor grid = images.transpose(1, 2).flatten(2, 3).flatten(0, 1);
  const at::Tensor pixels = ((grid + 1) * 127.5).round().to(at::kCPU, at::kByte).contiguous();
  const std::string gray_8_bit = {8, 0, 0, 0, 0};
  const std::string header = big_endian(pixels.size(1)) + big_endian(pixels.size(0)) + gray_8_bit;
  rhea::write_file_atomically(
      path, "\x89PNG\r\n\x1a\n" + png_chunk("IHDR", header) + png_chunk("IDAT", png_rows(pixels)) + png_chunk("IEND", ""));
  rhea::log_info("the samples are in {}, with a row for each class", path.string());
}

}  // namespace flow
