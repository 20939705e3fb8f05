// File system work that rank 0 does for all ranks. The functions are collectives, and wait for it without a timeout.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace rhea {

class World;

// Calls `work` on rank 0 and broadcasts its result. If it throws, rank 0 must end the job.
std::string on_first_rank(const World& world, const std::function<std::string()>& work);
bool is_true_on_first_rank(const World& world, const std::function<bool()>& condition);

// Broadcasts the result of list_steps() or list_complete_steps().
using ListSteps = std::vector<std::int64_t> (*)(const std::filesystem::path& folder);
std::vector<std::int64_t> steps_on_first_rank(const World& world, ListSteps list, const std::filesystem::path& folder);

}  // namespace rhea
