// Memory of this process and of the machine, from /proc and the control group. In GiB; 0 where the system does not say.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

// The most that was resident since the start.
double peak_memory_gib();

// What this process may use: the machine's memory, or less when a control group (a container, a batch job) limits it.
double total_memory_gib();

// What a process can still allocate before the first limit is reached, and which limit that is.
struct FreeMemory {
  double bytes = 0.0;
  std::string limit = {};  // for people, empty where it is the machine itself: "ulimit -v"
};

// How many ranks are on this machine, as torchrun, `rhea run --nproc`, mpirun and srun say; `otherwise` where nothing does.
int ranks_on_this_machine(int otherwise);

// For each of `processes` processes like this one on the machine: they share what the machine and their control groups have left.
// `ulimit -v` and `-d` hold for each alone, and count what `threads` threads still to be started reserve.
FreeMemory free_memory(int processes, int threads = 0);

// The part of that which `ulimit` allows. Unlike the other limits, it also counts memory that is reserved but not yet filled.
FreeMemory free_address_space(int threads = 0);

// What control groups allow, in bytes; infinity: they set no limit.
struct GroupMemory {
  double limit = 0.0;
  double free = 0.0;  // the cache of files does not count as used: the kernel drops it when memory runs short
};

// The least that the groups named in `membership` (the text of /proc/self/cgroup, versions 1 and 2) and those around them allow,
// below `root` (/sys/fs/cgroup).
GroupMemory control_group_memory(const std::filesystem::path& root, const std::string& membership);

}  // namespace rhea
