// How ranks wait for each other and count each other through the store, before they have a group.
#pragma once

#include <chrono>
#include <set>
#include <string>

namespace c10d {
class Store;
}

namespace rhea {

// Returns when `size` ranks have called it with this name. What each wrote to the store before is then visible to all.
// Throws c10d's error when they do not come within `timeout`.
void meet(c10d::Store& store, const std::string& name, int size, std::chrono::seconds timeout);

// Returns the first non-empty `text` that a rank has passed, the same on all; empty if there is none. Called by all ranks.
std::string first_report(c10d::Store& store, const std::string& name, const std::string& text, int rank, int size,
                         std::chrono::seconds timeout);

// How many ranks, including this one, run on the same CPUs of the same host. 1 where srun or mpirun binds each rank to CPUs of
// its own. Called by all ranks.
int count_ranks_on_same_cores(c10d::Store& store, const std::string& host, const std::set<int>& cpus, int size,
                              std::chrono::seconds timeout);

}  // namespace rhea
