// Lets the Rhea processes of one user and machine see which GPUs the others compute on.
#pragma once

#include <string>
#include <vector>

namespace rhea {

// Returns the position of the first of these GPUs that no other process has claimed, or -1. The claim lasts until this process
// ends, however that happens. A GPU's name must be the same in all processes. Without a usable temporary folder, all seem free.
int claim_first_free_gpu(const std::vector<std::string>& names);

}  // namespace rhea
