// Lets the Rhea processes of one user share a machine, through locks in its temporary folder. A lock ends with its process,
// however that ends. Without a usable folder, every lock seems free.
#pragma once

#include "rhea/core/descriptor.h"

#include <string>
#include <vector>

namespace rhea {

// Returns the position of the first of these GPUs that no other process has claimed, or -1. The claim lasts as long as this
// process. A GPU's name must be the same in all processes.
int claim_first_free_gpu(const std::vector<std::string>& names);

// Hold the result while checking and then filling much host memory, so that two processes do not both count on the same. Waits
// for a minute at most.
Descriptor lock_host_memory();

}  // namespace rhea
