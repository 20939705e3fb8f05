// What saving a GPU's tensors takes of the host's memory.
#pragma once

#include "rhea/metrics/memory.h"

#include <algorithm>
#include <cstdint>

namespace rhea {

// A tensor is written from a GPU in pieces of this size.
inline constexpr std::int64_t kWrittenPieceBytes = std::int64_t{16} << 20;

// Returns whether this process can keep a copy of so many bytes, and leave room for whatever grows later.
inline bool host_has_room_for(double bytes, const FreeMemory& free) {
  constexpr double kLeastRoom = 512 << 20;
  constexpr double kShareOfRoom = 0.1;
  return bytes + std::max(kLeastRoom, kShareOfRoom * bytes) <= free.bytes;
}

}  // namespace rhea
