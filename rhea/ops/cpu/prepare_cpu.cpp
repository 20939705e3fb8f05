#include "rhea/ops/cpu/prepare_cpu.h"

#include "rhea/core/log.h"
#include "rhea/core/process/cpus.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/large_blocks.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include <ATen/Context.h>
#include <ATen/Parallel.h>
#include <c10/core/Allocator.h>
#include <c10/core/CPUAllocator.h>
#include <fmt/format.h>
#include <malloc.h>
#include <omp.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <set>
#include <string>
#include <vector>

namespace rhea::ops::cpu {
namespace {

void keep_freed_memory() {
#ifdef __GLIBC__
  // Large blocks come from the heap like small ones, and the heap does not shrink.
  mallopt(M_MMAP_MAX, 0);
  mallopt(M_TRIM_THRESHOLD, -1);
  mallopt(M_TOP_PAD, 64 << 20);
  // The heap takes that padding now. Otherwise chance would decide whether the memory check sees it as free.
  void* const volatile block = std::malloc(2 << 20);  // NOLINT(*-no-malloc)
  std::free(block);                                   // NOLINT(*-no-malloc)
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

std::string reason_for_threads(int threads) {
  if (const char* asked = std::getenv("OMP_NUM_THREADS")) {
    const auto names_count = [threads](const char* text) { return text != nullptr && std::strtol(text, nullptr, 10) == threads; };
    if (names_count(asked)) {
      return "set by OMP_NUM_THREADS";
    }
    if (names_count(std::getenv("MKL_NUM_THREADS"))) {
      return "set by MKL_NUM_THREADS, which overrides OMP_NUM_THREADS";
    }
    return fmt::format("libtorch chose the number of cores instead of OMP_NUM_THREADS={}", asked);
  }
  const int usable = num_usable_cores();
  if (threads < usable) {
    return fmt::format("this rank's part of {} cores", usable);
  }
  return usable < count_cores(usable_cpus()) ? "the control group's CPU quota" : "one per available core";
}

}  // namespace

std::set<int> usable_cpus() {
  const std::set<int> places = cpus_of_places();
  return places.empty() ? cpus_by_affinity() : places;
}

int num_usable_cores() {
  const int quota = cpu_quota(), cores = count_cores(usable_cpus());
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

int useful_threads(std::int64_t dim, std::int64_t tokens) {
  constexpr double kMultiplyAddsPerThread = 1 << 20;  // of a [dim, dim] matmul: tens of microseconds, like waking a thread
  constexpr double kTokensPerRead = 32;               // reading a weight from memory takes as long as multiplying so many
  const double work = static_cast<double>(dim * dim) * (static_cast<double>(tokens) + kTokensPerRead);
  return static_cast<int>(std::bit_ceil(static_cast<unsigned>(std::clamp(work / kMultiplyAddsPerThread, 2.0, 65536.0))));
}

int threads_for(std::int64_t dim, std::int64_t tokens) {
  const int threads = at::get_num_threads();
  return std::getenv("OMP_NUM_THREADS") != nullptr ? threads : std::min(threads, useful_threads(dim, tokens));
}

std::string fit_threads_to(std::int64_t dim, std::int64_t tokens) {
  const int available = at::get_num_threads(), threads = threads_for(dim, tokens);
  if (threads == available) {
    return describe_threads();
  }
  at::set_num_threads(threads);
  return fmt::format("{} (the model and batch are too small for all {})", threads, available);
}

std::string describe_threads() {
  const int threads = at::get_num_threads();
  return fmt::format("{} ({})", threads, reason_for_threads(threads));
}

void prepare_cpu(int processes) {
  keep_freed_memory();
  use_reusing_allocator();
  at::globalContext().setFlushDenormal(true);  // threads that are started later inherit it
  share_cores(processes);
  check_matmul_kernels();
  if (lacks_avx512_kernels()) {
    log_info(
        "Rhea was built on a CPU without AVX-512. For faster CPU kernels here: RHEA_SIMD=all tools/build.sh release programs");
  }
}

}  // namespace rhea::ops::cpu
