// The limit on open files. A rank holds several connections per peer, and Gloo aborts the process when it cannot open one.
#pragma once

#include <cstdint>

namespace rhea {

// Raises the soft limit, so that `per_rank` more descriptors can be opened for each of `ranks`. Throws UsageError if the hard
// limit is too low for that.
void reserve_descriptors(int ranks, std::int64_t per_rank);

}  // namespace rhea
