#include "rhea/metrics/memory.h"

#include "rhea/core/process/control_groups.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <limits>
#include <sstream>
#include <string>
#include <string_view>

namespace rhea {
namespace {

constexpr double kGiB = 1024.0 * 1024.0 * 1024.0;
constexpr double kNoLimit = std::numeric_limits<double>::infinity();

// The kibibytes of "VmHWM:   123456 kB" in a file of /proc, as bytes. 0 where the line is missing.
double bytes_in(const char* file, std::string_view key) {
  std::ifstream lines(file);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(key)) {
      double kibibytes = 0.0;
      std::istringstream(line.substr(key.size())) >> kibibytes;
      return kibibytes * 1024.0;
    }
  }
  return 0.0;
}

double status_bytes(std::string_view key) {
  return bytes_in("/proc/self/status", key);
}

GroupMemory own_group_memory() {
  return control_group_memory("/sys/fs/cgroup", read_system_file("/proc/self/cgroup"));
}

double number_in_file(const std::filesystem::path& path, double otherwise) {
  std::ifstream file(path);
  double number = 0.0;
  return file >> number ? number : otherwise;  // "max" is not a number
}

// What a version of control groups calls its files, and the prefix of the sums over a group and those below it.
struct GroupFiles {
  const char *limit, *usage;
  std::string sums;
};

// Lowers `lowest` to what holds for the group itself.
void apply_group(const std::filesystem::path& group, const GroupFiles& files, GroupMemory& lowest) {
  const double limit = number_in_file(group / files.limit, kNoLimit);
  if (limit == kNoLimit) {
    return;
  }
  double used = number_in_file(group / files.usage, 0.0), bytes = 0.0;
  std::ifstream statistics(group / "memory.stat");
  for (std::string key; statistics >> key >> bytes;) {
    if (key == files.sums + "inactive_file" || key == files.sums + "active_file") {
      used -= bytes;
    }
  }
  lowest.limit = std::min(lowest.limit, limit);
  lowest.free = std::min(lowest.free, std::max(0.0, limit - std::max(0.0, used)));
}

// What `ulimit` leaves of it.
double free_of_resource(decltype(RLIMIT_AS) resource, double used) {
  rlimit limit{};
  const bool limited = getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
  return limited ? std::max(0.0, static_cast<double>(limit.rlim_cur) - used) : kNoLimit;
}

}  // namespace

double peak_memory_gib() {
  return status_bytes("VmHWM:") / kGiB;
}

int ranks_on_this_machine(int otherwise) {
  // srun's "4(x2)" means 4 on each of two machines.
  for (const char* name : {"LOCAL_WORLD_SIZE", "OMPI_COMM_WORLD_LOCAL_SIZE", "MPI_LOCALNRANKS", "SLURM_TASKS_PER_NODE"}) {
    const char* text = std::getenv(name);
    int ranks = 0;
    if (text != nullptr && std::from_chars(text, text + std::strlen(text), ranks).ec == std::errc() && ranks > 0) {
      return ranks;
    }
  }
  return otherwise;
}

FreeMemory free_address_space(int threads) {
  const double reserved = threads * (72.0 * 1024 * 1024);  // a stack and a heap of its own, with glibc's defaults
  const std::array candidates = {
      FreeMemory{.bytes = free_of_resource(RLIMIT_AS, status_bytes("VmSize:") + reserved), .limit = "ulimit -v"},
      FreeMemory{.bytes = free_of_resource(RLIMIT_DATA, status_bytes("VmData:") + reserved), .limit = "ulimit -d"},
  };
  return std::ranges::min(candidates, {}, &FreeMemory::bytes);
}

FreeMemory free_memory(int processes, int threads) {
  const double shares = std::max(1, processes), available = bytes_in("/proc/meminfo", "MemAvailable:");
  const std::array candidates = {
      FreeMemory{available > 0.0 ? available / shares : kNoLimit, ""},
      FreeMemory{own_group_memory().free / shares, "the control group's limit"},
      free_address_space(threads),
  };
  return std::ranges::min(candidates, {}, &FreeMemory::bytes);
}

GroupMemory control_group_memory(const std::filesystem::path& root, const std::string& membership) {
  GroupMemory lowest{.limit = kNoLimit, .free = kNoLimit};
  for (const ControlGroup& group : control_groups(root, membership, "memory")) {
    const GroupFiles files = group.is_version_2 ? GroupFiles{"memory.max", "memory.current", ""}
                                                : GroupFiles{"memory.limit_in_bytes", "memory.usage_in_bytes", "total_"};
    apply_group(group.folder, files, lowest);
  }
  return lowest;
}

double total_memory_gib() {
  const double machine = static_cast<double>(sysconf(_SC_PHYS_PAGES)) * static_cast<double>(sysconf(_SC_PAGESIZE));
  return std::min(machine, own_group_memory().limit) / kGiB;
}

}  // namespace rhea
