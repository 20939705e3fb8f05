// Hashes that files contain: they must be the same on every machine and in every version.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace rhea {

// For names and small files (FNV-1a with a finalizer): keys of random streams, names of caches.
std::uint64_t hash_name(std::string_view name);

// For files of any size, at memory speed: xxHash's 64-bit hash with seed 0.
std::uint64_t xxh64(std::string_view bytes);

// The same for bytes that arrive in pieces.
class Xxh64 {
 public:
  Xxh64();
  ~Xxh64();
  void update(const void* data, std::size_t bytes);
  std::uint64_t digest() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// For the records of TensorBoard files: CRC-32C (Castagnoli). Slow: 8 steps a byte.
std::uint32_t crc32c(std::string_view bytes);

}  // namespace rhea
