// `rhea doctor --gpu`: compares a GPU with the CPU at length, and prints a report that can be sent in as it is.
#pragma once

#include <string>

namespace rhea::cli {

// Throws Error if there is no GPU or a check fails.
void report_gpu();

// Says whether this installation has NCCL.
std::string describe_gpu_collectives();

}  // namespace rhea::cli
