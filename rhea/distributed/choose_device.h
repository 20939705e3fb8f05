// Chooses a rank's device: a GPU that passes the self-check, or the CPU.
#pragma once

#include <c10/core/Device.h>

#include <string>

namespace rhea {

struct DeviceCandidate {
  at::Device device = at::kCPU;
  std::string problem = {};  // why this rank's GPU is unusable; empty if it works, or if the machine has none
};

// Returns the CPU if `wanted` is "cpu", or "auto" without a GPU. Else makes the rank's GPU current and runs the self-check on it.
// Throws UsageError if "cuda" is wanted, and there is no GPU for this rank.
DeviceCandidate try_device(const std::string& wanted, int local_rank);

// Returns what to do if the NVIDIA driver is too old for this libtorch; else, also without a driver, "".
std::string driver_problem();

// Returns the CPU after a warning if `wanted` is "auto"; else throws Error.
at::Device fall_back_to_cpu(const std::string& wanted, const std::string& problem);

// Returns the driver's name for this machine's GPUs, or "cuda" if it does not tell.
std::string name_of_gpu();

}  // namespace rhea
