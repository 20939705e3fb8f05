// Memory of the device that computes: of this process on a CPU, of the allocator on an accelerator.
#pragma once

#include "rhea/metrics/memory.h"

#include <c10/core/Device.h>

#include <cstdint>

namespace rhea {

struct DeviceMemory {
  double peak_gib = 0.0;
  double share = 0.0;  // of all that the device has; 0 where that is not known
};
DeviceMemory peak_device_memory(at::Device device);

// What a rank can still allocate, with `ranks_here` of them on this machine. An accelerator is a rank's own.
FreeMemory free_device_memory(at::Device device, int ranks_here);

// Bytes in use now, those of freed blocks that are kept for later not among them. 0 where that is not known.
std::int64_t allocated_device_memory(at::Device device);

// Returns a rank's share of all memory of the device, which does not vary over time.
double total_device_bytes(at::Device device, int ranks_here);

}  // namespace rhea
