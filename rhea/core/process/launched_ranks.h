// The world size, for decisions that precede the rendezvous.
#pragma once

#include <optional>

namespace rhea {

// Returns the number of ranks that the launcher's environment names, or 1.
int launched_ranks();

// Both return 0 if it names none.
int launched_rank();
int launched_local_rank();

std::optional<int> rank_from_launcher();
// Returns the variable that gives the world size; null: this process runs alone.
const char* world_size_variable();
// Throws UsageError unless the variable is unset, empty, or an integer of at least 0.
std::optional<int> integer_from_environment(const char* name);

}  // namespace rhea
