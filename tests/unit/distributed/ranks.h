// Real ranks for a test: processes that meet as those of `rhea run --nproc N` do.
#pragma once

#include <functional>
#include <vector>

namespace rhea {

// Runs `body` in `size` copies of this program, each with the environment of its rank, and returns how each ended: 0, 1 when an
// expectation failed, 128 + N for signal N. A copy may first repeat the current test up to this call.
std::vector<int> run_ranks(int size, const std::function<void()>& body);

}  // namespace rhea
