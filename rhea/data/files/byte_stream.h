// The bytes of a file front to back, decompressed on the way if its name ends in .gz, .dz, .zst or .bz2.
//
// Holds some hundred kilobytes, whatever the file's size. One thread at a time.
#pragma once

#include <cstddef>
#include <filesystem>
#include <memory>
#include <span>
#include <string_view>

namespace rhea {

class ByteStream {
 public:
  virtual ~ByteStream() = default;
  // Fills the front of `out` and returns how many bytes that are: 0 at the end of the file, and only there.
  // Throws Error naming the file and the byte on disk where it is broken or cut.
  virtual std::size_t read(std::span<char> out) = 0;
};

std::unique_ptr<ByteStream> open_byte_stream(const std::filesystem::path& path);

// Opens the file as it is stored.
std::unique_ptr<ByteStream> open_plain_stream(const std::filesystem::path& path);

// Whether files with this ending (".gz") are compressed, and decompressed while they are read.
bool is_compressed_suffix(std::string_view suffix);

// Decompresses bytes that need not come from the disk. `path` tells the compression and names the file.
// Reads more of `stored` only when all that the earlier bytes hold has been returned. Slices of streamed files rely on that.
std::unique_ptr<ByteStream> decompress_stream(const std::filesystem::path& path, std::unique_ptr<ByteStream> stored);

}  // namespace rhea
