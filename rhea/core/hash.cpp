#include "rhea/core/hash.h"

#include "rhea/core/counting_hash.h"

#define XXH_INLINE_ALL  // the header is the whole library
#include <xxhash.h>

namespace rhea {
namespace {

constexpr std::uint64_t kFnvBasis = 0xcbf29ce484222325;
constexpr std::uint64_t kFnvPrime = 0x100000001b3;

// splitmix64's finalizer: FNV alone mixes its high bits badly for short names.
std::uint64_t finalize_fnv(std::uint64_t hash) {
  hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ (hash >> 27)) * 0x94d049bb133111eb;
  return hash ^ (hash >> 31);
}

}  // namespace

std::uint64_t hash_name(std::string_view name) {
  std::uint64_t hash = kFnvBasis;  // FNV-1a
  for (const char c : name) {
    hash = (hash ^ static_cast<unsigned char>(c)) * kFnvPrime;
  }
  return finalize_fnv(hash);
}

// A zero byte only multiplies, so a number's fourth byte and the four zeros after it take one step.
std::uint64_t hash_name_of_counting(std::uint32_t last) {
  constexpr std::uint64_t kFivePrimes = kFnvPrime * kFnvPrime * kFnvPrime * kFnvPrime * kFnvPrime;
  std::uint64_t hash = kFnvBasis;
  for (std::uint64_t number = 0; number <= last; ++number) {
    hash = (hash ^ (number & 0xFF)) * kFnvPrime;
    hash = (hash ^ ((number >> 8) & 0xFF)) * kFnvPrime;
    hash = (hash ^ ((number >> 16) & 0xFF)) * kFnvPrime;
    hash = (hash ^ (number >> 24)) * kFivePrimes;
  }
  return finalize_fnv(hash);
}

std::uint64_t xxh64(std::string_view bytes) {
  return XXH64(bytes.data(), bytes.size(), /*seed=*/0);
}

struct Xxh64::State {
  XXH64_state_t xxh;
};

Xxh64::Xxh64() : state_(std::make_unique<State>()) {
  XXH64_reset(&state_->xxh, /*seed=*/0);
}
Xxh64::~Xxh64() = default;

void Xxh64::update(const void* data, std::size_t bytes) {
  XXH64_update(&state_->xxh, data, bytes);
}

std::uint64_t Xxh64::digest() const {
  return XXH64_digest(&state_->xxh);
}

std::uint32_t crc32c(std::string_view bytes) {
  std::uint32_t crc = ~0U;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc >> 1U) ^ ((crc & 1U) != 0 ? 0x82F63B78U : 0U);
    }
  }
  return ~crc;
}

}  // namespace rhea
