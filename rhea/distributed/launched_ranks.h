// The world size, for decisions that precede the rendezvous.
#pragma once

namespace rhea {

// Returns the number of ranks that the launcher's environment names, or 1.
int launched_ranks();

// Both return 0 if it names none.
int launched_rank();
int launched_local_rank();

}  // namespace rhea
