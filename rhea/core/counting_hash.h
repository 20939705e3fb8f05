// The hash of a sequence of numbers that is never stored. hash.cpp defines it.
#pragma once

#include <cstdint>

namespace rhea {

// Returns hash_name() of the numbers 0 to `last` as little-endian 64-bit words. It takes a few nanoseconds per number.
std::uint64_t hash_name_of_counting(std::uint32_t last);

}  // namespace rhea
