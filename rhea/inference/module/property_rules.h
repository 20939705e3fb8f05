// What property_rules.cpp and the writer of structural tags agree on.
#pragma once

#include <cstddef>

namespace rhea {

// All orders of n properties take 2^n rules. A larger object needs "any_order" in its structural tag.
inline constexpr std::size_t kMaxPermutedProperties = 5;

}  // namespace rhea
