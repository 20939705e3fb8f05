// Where a step's time went, as a table for people: profiling.summary.
#pragma once

#include "rhea/core/work_meter.h"

#include <cstdint>
#include <string>

namespace rhea {

// What the machine gives at most, measured; 0: not known.
struct MachineLimits {
  double flops_per_second = 0;  // of matrix products in the model's precision
  double bytes_per_second = 0;  // of memory
};

// A row for each work that took time: milliseconds a step, the share of it, GFLOP/s or GB/s with the share of the limit; the last
// row is the whole. `steps` of them were recorded, at least 1.
std::string work_table(const WorkTotals& totals, std::int64_t steps, const MachineLimits& limits);

}  // namespace rhea
