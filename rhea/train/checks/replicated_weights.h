// Compares the copies of each weight across ranks.
#pragma once

#include <cstdint>

namespace rhea {

class Model;
class ProcessGroup;

// Throws Error if ranks hold different values of the same elements, beyond the rounding of different CPUs. A collective.
void require_equal_replicas(const Model& model, ProcessGroup& ranks, std::int64_t step);

}  // namespace rhea
