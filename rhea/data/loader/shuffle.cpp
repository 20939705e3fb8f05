#include "rhea/data/loader/shuffle.h"

#include "rhea/core/random.h"

#include <bit>

namespace rhea {
namespace {

constexpr int kFeistelRounds = 6;

}  // namespace

Permutation::Permutation(std::uint64_t key, std::int64_t n) : key_(key), n_(static_cast<std::uint64_t>(n)) {
  half_bits_ = n <= 4 ? 1 : (std::bit_width(n_ - 1) + 1) / 2;
  half_mask_ = (std::uint64_t{1} << half_bits_) - 1;
}

// A Feistel network of six rounds permutes [0, 4^half_bits), which has fewer than 4 n elements (Luby and Rackoff, 1988);
// walking its cycle until it is back in [0, n) permutes that (Black and Rogaway, 2002).
std::int64_t Permutation::operator()(std::int64_t index) const {
  if (n_ == 0) {
    return index;
  }
  auto i = static_cast<std::uint64_t>(index);
  do {
    std::uint64_t left = i >> half_bits_, right = i & half_mask_;
    for (int round = 0; round < kFeistelRounds; ++round) {
      const std::uint64_t mixed = left ^ round_function(round, right);
      left = right;
      right = mixed;
    }
    i = (left << half_bits_) | right;
  } while (i >= n_);
  return static_cast<std::int64_t>(i);
}

std::uint64_t Permutation::round_function(int round, std::uint64_t half) const {
  return philox(key_, half, static_cast<std::uint64_t>(round))[0] & half_mask_;
}

InversePermutation::InversePermutation(const Permutation& forward) : forward_(forward) {
  for (int round = 0; round < kFeistelRounds; ++round) {
    for (std::uint64_t half = 0; half <= forward.half_mask_; ++half) {
      round_functions_.push_back(static_cast<std::uint32_t>(forward.round_function(round, half)));
    }
  }
}

std::int64_t InversePermutation::operator()(std::int64_t number) const {
  if (forward_.n_ == 0) {
    return number;
  }
  const int bits = forward_.half_bits_;
  auto i = static_cast<std::uint64_t>(number);
  do {
    std::uint64_t left = i >> bits;
    std::uint64_t right = i & forward_.half_mask_;
    for (int round = kFeistelRounds - 1; round >= 0; --round) {
      const std::uint64_t unmixed = right ^ round_functions_[(static_cast<std::uint64_t>(round) << bits) | left];
      right = left;
      left = unmixed;
    }
    i = (left << bits) | right;
  } while (i >= forward_.n_);
  return static_cast<std::int64_t>(i);
}

}  // namespace rhea
