#include "rhea/core/process/cpus.h"

#include "rhea/core/process/control_groups.h"

#include <sched.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace rhea {
namespace {

int num_machine_cpus() {
  return static_cast<int>(std::max(1U, std::thread::hardware_concurrency()));
}

// Reads a list such as "0-3,8,10-11".
std::set<int> read_kernel_list(const std::filesystem::path& path) {
  std::set<int> numbers;
  std::istringstream text(read_system_file(path));
  for (int first = 0; text >> first && first >= 0; text.ignore()) {
    int last = first;
    if (text.peek() == '-') {
      text.ignore() >> last;
    }
    for (int number = first; number <= std::min(last, CPU_SETSIZE - 1); ++number) {
      numbers.insert(number);
    }
  }
  return numbers;
}

std::string quota_and_period(const ControlGroup& group) {
  if (group.is_version_2) {
    return read_system_file(group.folder / "cpu.max");
  }
  return read_system_file(group.folder / "cpu.cfs_quota_us") + " " + read_system_file(group.folder / "cpu.cfs_period_us");
}

// Leaves out the nodes that have none of `cpus`.
std::vector<std::set<int>> cpus_by_numa_node(const std::set<int>& cpus, const std::filesystem::path& root) {
  const std::filesystem::path folder = root / "sys/devices/system/node";
  std::vector<std::set<int>> nodes;
  for (const int node : read_kernel_list(folder / "online")) {
    std::set<int> usable = read_kernel_list(folder / ("node" + std::to_string(node)) / "cpulist");
    std::erase_if(usable, [&cpus](int cpu) { return !cpus.contains(cpu); });
    if (!usable.empty()) {
      nodes.push_back(std::move(usable));
    }
  }
  return nodes;
}

}  // namespace

std::set<int> cpus_by_affinity() {
  std::set<int> found;
  cpu_set_t mask;
  CPU_ZERO(&mask);
  sched_getaffinity(0, sizeof(mask), &mask);
  for (int cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
    if (CPU_ISSET(cpu, &mask)) {
      found.insert(cpu);
    }
  }
  return found;
}

void bind_to_cpus(const std::set<int>& cpus) {
  if (cpus.empty()) {
    return;
  }
  cpu_set_t mask;
  CPU_ZERO(&mask);
  for (const int cpu : cpus) {
    CPU_SET(cpu, &mask);
  }
  sched_setaffinity(0, sizeof(mask), &mask);
}

int count_cores(const std::set<int>& cpus, const std::filesystem::path& root) {
  std::set<std::pair<std::string, std::string>> cores;
  for (const int cpu : cpus) {
    const std::string name = "cpu" + std::to_string(cpu);
    const std::filesystem::path topology = root / "sys/devices/system/cpu" / name / "topology";
    const std::string core = read_system_file(topology / "core_id");
    const bool is_known = !core.empty() && !core.starts_with('-');
    cores.emplace(read_system_file(topology / "physical_package_id"), is_known ? core : name);
  }
  return cores.empty() ? num_machine_cpus() : static_cast<int>(cores.size());
}

int cores_of_quota(std::string_view cpu_max) {
  long long quota = 0, period = 0;
  std::istringstream(std::string(cpu_max)) >> quota >> period;
  if (quota < 1 || period < 1) {
    return 0;
  }
  return static_cast<int>(std::min((quota - 1) / period + 1, 1LL << 20));
}

int cpu_quota(const std::filesystem::path& root) {
  int lowest = 0;
  for (const ControlGroup& group : control_groups(root / "sys/fs/cgroup", read_system_file(root / "proc/self/cgroup"), "cpu")) {
    const int quota = cores_of_quota(quota_and_period(group));
    if (quota > 0 && (lowest == 0 || quota < lowest)) {
      lowest = quota;
    }
  }
  return lowest;
}

int num_usable_cpus(const std::filesystem::path& root) {
  const std::set<int> cpus = cpus_by_affinity();
  const int count = cpus.empty() ? num_machine_cpus() : static_cast<int>(cpus.size()), quota = cpu_quota(root);
  return quota > 0 ? std::min(quota, count) : count;
}

std::set<int> numa_cpus_of_rank(const std::set<int>& cpus, int rank, int ranks, const std::filesystem::path& root) {
  const std::vector<std::set<int>> nodes = cpus_by_numa_node(cpus, root);
  const int count = static_cast<int>(nodes.size()), quota = cpu_quota(root);
  const bool are_equal = std::ranges::all_of(nodes, [&](const auto& node) { return node.size() * nodes.size() == cpus.size(); });
  if (ranks < 2 || count < 2 || !are_equal || (ranks % count != 0 && count % ranks != 0)) {
    return {};
  }
  std::error_code error;
  if ((quota > 0 && quota < count_cores(cpus, root)) || std::filesystem::exists(root / "dev/nvidiactl", error)) {
    return {};
  }
  std::set<int> bound;
  const int first = rank * count / ranks;
  for (int node = first; node < first + std::max(1, count / ranks); ++node) {
    bound.insert(nodes[node].begin(), nodes[node].end());
  }
  return bound;
}

}  // namespace rhea
