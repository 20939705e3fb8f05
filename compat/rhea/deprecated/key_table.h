// Deprecated declarations of rhea/config/key_table.h, which includes this header.
#pragma once

#include "rhea/config/key_table.h"

namespace rhea {

[[deprecated("use Limits{.least = least, .most = most, .above_least = true}")]]
inline Limits above_and_at_most(double least, double most) {
  return {.least = least, .most = most, .above_least = true};
}

}  // namespace rhea
