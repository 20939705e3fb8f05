// The CPUs that a process may use. `root` is the folder that holds proc/, sys/ and dev/; tests pass a stand-in.
#pragma once

#include <filesystem>
#include <set>
#include <string_view>

namespace rhea {

// Returns the calling thread's affinity; empty if the system does not say.
std::set<int> cpus_by_affinity();

// Sets the calling thread's affinity, which its later threads and programs inherit. Does nothing for an empty or invalid set.
void bind_to_cpus(const std::set<int>& cpus);

// Counts SMT siblings once, since they share a core's arithmetic. At least 1.
int count_cores(const std::set<int>& cpus, const std::filesystem::path& root = "/");

// Returns the CPUs that a quota and its period ("150000 100000", "max 100000") allow, rounded up; 0 for no limit or other text.
int cores_of_quota(std::string_view cpu_max);

// Returns the lowest quota among the process's control groups and their ancestors, in CPUs; 0 if none has one.
int cpu_quota(const std::filesystem::path& root = "/");

// Returns the thread count for work that gains from SMT, such as tokenizing: the affinity's CPUs, within the quota.
int num_usable_cpus(const std::filesystem::path& root = "/");

// Returns those of `cpus` that lie on a local rank's NUMA nodes. Empty where binding could hurt: if the nodes do not divide
// evenly among the ranks, under a quota, or on a machine with GPUs, which may be attached to other nodes.
std::set<int> numa_cpus_of_rank(const std::set<int>& cpus, int rank, int ranks, const std::filesystem::path& root = "/");

}  // namespace rhea
