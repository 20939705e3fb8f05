// Many elements of a uniform stream at once, for passes over millions. random.cpp defines it.
#pragma once

#include <array>
#include <cstdint>

namespace rhea {

inline constexpr std::int64_t kUniformBlock = 64;

// Returns uniform(key, first + j) for each j, several times faster.
std::array<double, kUniformBlock> uniform_block(std::uint64_t key, std::uint64_t first);

}  // namespace rhea
