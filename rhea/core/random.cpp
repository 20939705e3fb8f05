#include "rhea/core/random.h"

#include "rhea/core/uniform_block.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace rhea {
namespace {

// Returns the blocks of consecutive counters, as [word][lane]. The compiler vectorizes the loops over the lanes.
template <std::size_t Lanes>
auto philox_lanes(std::uint64_t key, std::uint64_t first, std::uint64_t subsequence) {
  constexpr std::uint32_t kMultiplier0 = 0xD2511F53, kMultiplier1 = 0xCD9E8D57;
  constexpr std::uint32_t kWeyl0 = 0x9E3779B9, kWeyl1 = 0xBB67AE85;
  std::array<std::array<std::uint32_t, Lanes>, 4> x{};
  for (std::size_t lane = 0; lane < Lanes; ++lane) {
    x[0][lane] = static_cast<std::uint32_t>(first + lane);
    x[1][lane] = static_cast<std::uint32_t>((first + lane) >> 32);
    x[2][lane] = static_cast<std::uint32_t>(subsequence);
    x[3][lane] = static_cast<std::uint32_t>(subsequence >> 32);
  }
  auto key0 = static_cast<std::uint32_t>(key), key1 = static_cast<std::uint32_t>(key >> 32);
  for (int round = 0; round < 10; ++round) {
    for (std::size_t lane = 0; lane < Lanes; ++lane) {
      const std::uint64_t product0 = static_cast<std::uint64_t>(kMultiplier0) * x[0][lane];
      const std::uint64_t product1 = static_cast<std::uint64_t>(kMultiplier1) * x[2][lane];
      x[0][lane] = static_cast<std::uint32_t>(product1 >> 32) ^ x[1][lane] ^ key0;
      x[1][lane] = static_cast<std::uint32_t>(product1);
      x[2][lane] = static_cast<std::uint32_t>(product0 >> 32) ^ x[3][lane] ^ key1;
      x[3][lane] = static_cast<std::uint32_t>(product0);
    }
    key0 += kWeyl0;
    key1 += kWeyl1;
  }
  return x;
}

// [0, 1)
double half_open_unit(std::uint32_t high, std::uint32_t low) {
  const std::uint64_t bits = (static_cast<std::uint64_t>(high) << 32) | low;
  return static_cast<double>(bits >> 11) * 0x1p-53;
}

// (0, 1): never 0, so that log() is finite.
double open_unit(std::uint32_t high, std::uint32_t low) {
  const std::uint64_t bits = (static_cast<std::uint64_t>(high) << 32) | low;
  return (static_cast<double>(bits >> 11) + 0.5) * 0x1p-53;
}

std::array<double, 2> normal_pair(std::uint64_t key, std::uint64_t counter, std::uint64_t subsequence) {
  const PhiloxBlock r = philox(key, counter, subsequence);
  const double radius = std::sqrt(-2.0 * std::log(open_unit(r[0], r[1])));
  const double angle = 2.0 * std::numbers::pi * open_unit(r[2], r[3]);
  return {radius * std::cos(angle), radius * std::sin(angle)};
}

}  // namespace

PhiloxBlock philox(std::uint64_t key, std::uint64_t counter, std::uint64_t subsequence) {
  const auto x = philox_lanes<1>(key, counter, subsequence);
  return {x[0][0], x[1][0], x[2][0], x[3][0]};
}

std::uint64_t stream_key(std::uint64_t seed, std::string_view name) {
  const PhiloxBlock mixed = philox(seed, hash_name(name));
  return (static_cast<std::uint64_t>(mixed[0]) << 32) | mixed[1];
}

void fill_normal(std::span<float> out, std::uint64_t key, std::uint64_t first) {
  for (std::size_t j = 0; j < out.size();) {
    const std::uint64_t element = first + j;
    const auto pair = normal_pair(key, element / 2, 0);
    out[j++] = static_cast<float>(pair[element % 2]);
    if (element % 2 == 0 && j < out.size()) {
      out[j++] = static_cast<float>(pair[1]);
    }
  }
}

void fill_truncated_normal(std::span<float> out, std::uint64_t key, std::uint64_t first, double bound) {
  std::array<double, 2> pair{};
  for (std::size_t j = 0; j < out.size(); ++j) {
    const std::uint64_t element = first + j;
    if (j == 0 || element % 2 == 0) {
      pair = normal_pair(key, element / 2, 0);
    }
    double x = pair[element % 2];
    for (std::uint64_t attempt = 1; std::abs(x) > bound; ++attempt) {
      x = normal_pair(key, element, attempt)[0];
    }
    out[j] = static_cast<float>(x);
  }
}

double uniform(std::uint64_t key, std::uint64_t i) {
  const PhiloxBlock r = philox(key, i);
  return half_open_unit(r[0], r[1]);
}

std::array<double, kUniformBlock> uniform_block(std::uint64_t key, std::uint64_t first) {
  const auto x = philox_lanes<kUniformBlock>(key, first, /*subsequence=*/0);
  std::array<double, kUniformBlock> draws{};
  std::ranges::transform(x[0], x[1], draws.begin(), half_open_unit);
  return draws;
}

std::uint64_t uniform_below(std::uint64_t key, std::uint64_t i, std::uint64_t n) {
  return static_cast<std::uint64_t>(uniform(key, i) * static_cast<double>(n));
}

}  // namespace rhea
