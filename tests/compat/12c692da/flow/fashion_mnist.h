// Reads the training images of Fashion-MNIST (Xiao, Rasul and Vollgraf, Zalando Research, 2017), or of MNIST, from their IDX
// files.
#pragma once

#include <rhea/core/error.h>
#include <rhea/core/hash.h>
#include <rhea/data/files/byte_stream.h>

#include <ATen/core/Tensor.h>
#include <ATen/ops/from_blob.h>

#include <array>

namespace flow {

inline constexpr std::int64_t kSide = 28;
inline constexpr std::int64_t kClasses = 10;

struct Images {
  at::Tensor pixels;   // [images, 28, 28] uint8
  at::Tensor classes;  // [images] int64
  std::uint64_t hash;  // of both
};

// Returns the bytes after the header.
inline std::string read_idx(const std::filesystem::path& path, std::size_t dimensions) {
  if (!std::filesystem::exists(path)) {
    rhea::fail_usage("{} is missing. Install Debian's dataset-fashion-mnist, or name the folder with flow.data", path.string());
  }
  const auto stream = rhea::open_byte_stream(path);
  std::string bytes;
  std::array<char, 1 << 16> buffer{};
  while (const std::size_t count = stream->read(buffer)) {
    bytes.append(buffer.data(), count);
  }
  const std::string magic = {0, 0, 8, static_cast<char>(dimensions)};
  const std::size_t header = 4 * (1 + dimensions);
  if (!bytes.starts_with(magic) || bytes.size() <= header) {
    rhea::fail_usage("{} is not an IDX file of bytes with {} dimensions", path.string(), dimensions);
  }
  return bytes.substr(header);
}

inline Images read_fashion_mnist(const std::filesystem::path& folder) {
  std::string pixels = read_idx(folder / "train-images-idx3-ubyte.gz", 3);
  std::string labels = read_idx(folder / "train-labels-idx1-ubyte.gz", 1);
  const at::Tensor classes = at::from_blob(labels.data(), {std::ssize(labels)}, at::kByte).to(at::kLong);
  if (std::ssize(pixels) != std::ssize(labels) * kSide * kSide || classes.max().item<std::int64_t>() >= kClasses) {
    rhea::fail_usage("{}: expected an image of 28 x 28 pixels for each label, and labels below 10", folder.string());
  }
  return {.pixels = at::from_blob(pixels.data(), {std::ssize(labels), kSide, kSide}, at::kByte).clone(),
          .classes = classes,
          .hash = rhea::xxh64(pixels + labels)};
}

}  // namespace flow
