#include "rhea/ops/cpu/prepare_cpu.h"

#include "rhea/core/log.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/large_blocks.h"

#include <ATen/Context.h>
#include <ATen/Parallel.h>
#include <c10/core/Allocator.h>
#include <c10/core/CPUAllocator.h>
#include <fmt/format.h>
#include <malloc.h>
#include <omp.h>
#include <sched.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <new>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace rhea::ops::cpu {
namespace {

void keep_freed_memory() {
#ifdef __GLIBC__
  // Large blocks come from the heap like small ones, and the heap does not shrink.
  mallopt(M_MMAP_MAX, 0);
  mallopt(M_TRIM_THRESHOLD, -1);
  mallopt(M_TOP_PAD, 64 << 20);
#endif
}

#ifdef __SANITIZE_ADDRESS__  // which watches the ends of blocks from the heap
constexpr std::size_t kLarge = SIZE_MAX;
#else
constexpr std::size_t kLarge = 1 << 17;
#endif

// Lives on at the end of the program, where tensors can be freed after any static object.
LargeBlocks& large_blocks() {
  static auto& blocks = *new LargeBlocks;
  return blocks;
}

// oneDNN allocates through raw_allocate(), which needs one deleter that takes nothing but the data pointer. So large blocks begin
// at a page, and small ones never do; they keep malloc's pointer just before their data.
class ReusingAllocator final : public c10::Allocator {
 public:
  c10::DataPtr allocate(std::size_t bytes) override {
    if (bytes == 0) {
      return {nullptr, nullptr, &release, at::kCPU};
    }
    void* const data = bytes >= kLarge ? large_blocks().allocate(bytes) : allocate_small(bytes);
    if (data == nullptr) {
      throw std::bad_alloc();
    }
    return {data, data, &release, at::kCPU};
  }

  c10::DeleterFnPtr raw_deleter() const override { return &release; }
  void copy_data(void* to, const void* from, std::size_t bytes) const override { default_copy_data(to, from, bytes); }

 private:
  static constexpr std::size_t kAlignment = 64;  // as libtorch's own
  static constexpr std::size_t kPage = 4096;

  static bool begins_page(const void* data) { return reinterpret_cast<std::uintptr_t>(data) % kPage == 0; }

  static void* allocate_small(std::size_t bytes) {
    void* const block = bytes <= SIZE_MAX - 2 * kAlignment ? std::malloc(bytes + 2 * kAlignment) : nullptr;
    if (block == nullptr) {
      return nullptr;
    }
    char* data = static_cast<char*>(block) + kAlignment - reinterpret_cast<std::uintptr_t>(block) % kAlignment;
    data += begins_page(data) ? kAlignment : 0;
    reinterpret_cast<void**>(data)[-1] = block;
    return data;
  }

  static void release(void* data) {
    if (begins_page(data)) {
      large_blocks().release(data);
    } else {
      std::free(static_cast<void**>(data)[-1]);
    }
  }
};

int number_in(const std::string& path) {
  std::ifstream file(path);
  int number = -1;
  file >> number;
  return file ? number : -1;
}

std::set<int> cpus_by_affinity() {
  std::set<int> found;
  cpu_set_t cpus;
  CPU_ZERO(&cpus);
  if (sched_getaffinity(0, sizeof(cpus), &cpus) == 0) {
    for (int cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
      if (CPU_ISSET(cpu, &cpus)) {
        found.insert(cpu);
      }
    }
  }
  return found;
}

// Where OpenMP binds threads (OMP_PROC_BIND, OMP_PLACES), this thread may run on one place only, and threads have all of them.
std::set<int> cpus_of_places() {
  std::set<int> found;
  for (int place = 0; place < omp_get_num_places(); ++place) {
    std::vector<int> cpus(omp_get_place_num_procs(place));
    omp_get_place_proc_ids(place, cpus.data());
    found.insert(cpus.begin(), cpus.end());
  }
  return found;
}

// Two CPUs of one core share its arithmetic.
int num_cores(const std::set<int>& cpus) {
  std::set<std::pair<int, int>> cores;
  for (const int cpu : cpus) {
    const std::string topology = fmt::format("/sys/devices/system/cpu/cpu{}/topology/", cpu);
    const int core = number_in(topology + "core_id");
    // Without topology each CPU counts as a core.
    cores.emplace(core < 0 ? -2 - cpu : number_in(topology + "physical_package_id"), core);
  }
  return cores.empty() ? static_cast<int>(std::thread::hardware_concurrency()) : static_cast<int>(cores.size());
}

}  // namespace

int cores_of_quota(std::string_view cpu_max) {
  long long quota = 0, period = 0;
  const char* end = cpu_max.data() + cpu_max.size();
  const auto [space, error] = std::from_chars(cpu_max.data(), end, quota);
  if (error != std::errc() || space == end || *space != ' ') {
    return 0;
  }
  if (std::from_chars(space + 1, end, period).ec != std::errc() || quota < 1 || period < 1) {
    return 0;
  }
  return static_cast<int>(std::min((quota + period - 1) / period, 1LL << 20));
}

std::set<int> usable_cpus() {
  const std::set<int> places = cpus_of_places();
  return places.empty() ? cpus_by_affinity() : places;
}

int num_usable_cores() {
  std::ifstream file("/sys/fs/cgroup/cpu.max");
  const std::string cpu_max((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  const int quota = cores_of_quota(cpu_max), cores = std::max(1, num_cores(usable_cpus()));
  return quota > 0 ? std::min(quota, cores) : cores;
}

void use_reusing_allocator() {
  static ReusingAllocator allocator;
  c10::SetCPUAllocator(&allocator, /*priority=*/1);
}

void trim_large_blocks() {
  large_blocks().trim();
}

std::size_t allocated_in_large_blocks() {
  return large_blocks().allocated();
}

void share_cores(int processes) {
  if (std::getenv("OMP_NUM_THREADS") == nullptr) {
    at::set_num_threads(std::max(1, num_usable_cores() / processes));
  }
}

void prepare_cpu(int processes) {
  keep_freed_memory();
  use_reusing_allocator();
  at::globalContext().setFlushDenormal(true);  // threads that are started later inherit it
  share_cores(processes);
  if (lacks_avx512_kernels()) {
    log_info(
        "Rhea was built on a CPU without AVX-512. For faster CPU kernels here: RHEA_SIMD=all tools/build.sh release programs");
  }
}

}  // namespace rhea::ops::cpu
