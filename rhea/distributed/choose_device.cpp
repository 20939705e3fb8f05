#include "rhea/distributed/choose_device.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/launched_ranks.h"
#include "rhea/distributed/machine_locks.h"
#include "rhea/distributed/slurm.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/disabled_kernels.h"
#include "rhea/ops/device/self_check.h"

#include <ATen/Context.h>
#include <ATen/detail/CUDAHooksInterface.h>
#include <c10/core/AllocatorConfig.h>
#include <c10/core/impl/VirtualGuardImpl.h>
#include <dlfcn.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <string_view>
#include <vector>

namespace rhea {
namespace {

// Pinned memory, NCCL and cuBLAS use the thread's current device. Left at 0, every rank would open a context on the first GPU.
void make_current(at::Device gpu) {
  c10::impl::VirtualGuardImpl(at::kCUDA).setDevice(gpu);
}

// Returns null without a driver.
template <class Signature>
Signature* driver_function(const char* name) {
  void* const driver = at::detail::getCUDAHooks().hasCUDART() ? ::dlopen("libcuda.so.1", RTLD_LAZY) : nullptr;
  return driver != nullptr ? reinterpret_cast<Signature*>(::dlsym(driver, name)) : nullptr;
}

// With fixed segments, fragmentation makes runs fail on a GPU that the memory plan fits. Some virtual GPUs cannot map memory, nor
// can WSL's drivers (/dev/dxg), although they claim to. Without NVML, as in some containers, libtorch would crash.
void use_expandable_segments(at::Device gpu) {
  constexpr int kSupportsVirtualMemory = 102;  // CU_DEVICE_ATTRIBUTE_VIRTUAL_MEMORY_MANAGEMENT_SUPPORTED
  if (std::getenv("PYTORCH_ALLOC_CONF") != nullptr || std::getenv("PYTORCH_CUDA_ALLOC_CONF") != nullptr) {
    return;
  }
  if (::dlopen("libnvidia-ml.so.1", RTLD_LAZY) == nullptr || std::filesystem::exists("/dev/dxg")) {
    return;
  }
  auto* const get_attribute = driver_function<int(int*, int, int)>("cuDeviceGetAttribute");
  int is_supported = 0;
  if (get_attribute != nullptr && get_attribute(&is_supported, kSupportsVirtualMemory, gpu.index()) == 0 && is_supported != 0) {
    c10::CachingAllocator::setAllocatorSettings("expandable_segments:True");
  }
}

// The index would differ between processes with other CUDA_VISIBLE_DEVICES, and be equal for the GPUs of two Slurm jobs.
std::string machine_wide_name(int gpu) {
  using Uuid = std::array<unsigned char, 16>;
  auto* const get_uuid = driver_function<int(Uuid*, int)>("cuDeviceGetUuid_v2");
  Uuid uuid{};
  if (get_uuid == nullptr || get_uuid(&uuid, gpu) != 0) {
    return std::to_string(gpu);
  }
  return fmt::format("{:02x}", fmt::join(uuid, ""));
}

// A rank among several has the GPU of its local rank, as launchers expect. A single process, such as a replica, takes a free one.
at::Device take_gpu(int local_rank, int count) {
  const int first = local_rank % count;
  const int end = launched_ranks() == 1 && local_rank == 0 ? count : first + 1;
  std::vector<std::string> names;
  for (int gpu = first; gpu < end; ++gpu) {
    names.push_back(machine_wide_name(gpu));
  }
  const int skipped = claim_first_free_gpu(names);
  const at::Device gpu(at::kCUDA, static_cast<at::DeviceIndex>(first + std::max(skipped, 0)));
  if (skipped < 0) {
    log_warning("this process shares {} with another Rhea process. CUDA_VISIBLE_DEVICES chooses the GPUs of each", gpu.str());
  } else if (skipped > 0) {
    log_info("using {}, because another Rhea process has cuda:0", gpu.str());
  }
  return gpu;
}

std::string problem_of(at::Device gpu) {
  try {
    make_current(gpu);
    at::globalContext().lazyInitDevice(at::kCUDA);
    use_expandable_segments(gpu);
    at::globalContext().setAllowBF16ReductionCuBLAS(false);  // sums are fp32, as on the CPU
    at::globalContext().setAllowFP16ReductionCuBLAS(false);
    at::globalContext().setSDPUseCuDNN(false);  // it builds a plan for each new length
    // On a thread of its own, whose OpenMP workers end with it: this thread's must start after prepare_cpu().
    return std::async(std::launch::async,
                      [gpu] {
                        make_current(gpu);
                        return ops::self_check(gpu);
                      })
        .get();
  } catch (const std::exception& error) {
    const std::string reason = reason_of(error);
    return reason.substr(0, reason.find('\n'));
  }
}

}  // namespace

std::string driver_problem() {
  auto* const get_version = driver_function<int(int*)>("cuDriverGetVersion");
  int version = 0;
  if (get_version == nullptr || get_version(&version) != 0) {
    return "";
  }
  const long needed = at::detail::getCUDAHooks().versionCUDART() / 1000;
  if (version / 1000 >= needed) {
    return "";
  }
  return fmt::format(
      "the NVIDIA driver supports CUDA {0}.{1}, but this libtorch needs CUDA {2}: update the driver, or install the "
      "same version of torch for CUDA {0}",
      version / 1000, version % 1000 / 10, needed);
}

DeviceCandidate try_device(const std::string& wanted, int local_rank) {
  const int count = wanted == "cpu" ? 0 : ops::gpu_count();
  if (const std::string problem = count == 0 && wanted != "cpu" ? driver_problem() : ""; !problem.empty()) {
    if (wanted == "cuda") {
      fail_usage("{}", problem);
    }
    log_warning("{}. Using the CPU instead", problem);
  }
  if (count == 0 && wanted != "cuda") {
    return {};
  }
  if (count == 0) {
    fail_usage("job.device = \"cuda\": libtorch finds no GPU here (see rhea doctor); use \"cpu\" or \"auto\"");
  }
  if (local_rank >= count && !slurm_binds_gpus_to_task()) {
    const std::string problem = fmt::format("local rank {} has no GPU, because this machine shows only {}", local_rank, count);
    if (wanted == "cuda") {
      fail_usage("{0}. Start at most {1} on it, or use the device \"cpu\"", problem,
                 count == 1 ? "one rank" : fmt::format("{} ranks", count));
    }
    return {.problem = problem};
  }
  ops::check_disabled_kernels();
  static const at::Device gpu = take_gpu(local_rank, count);  // a second claim would find the first in its way
  const std::string problem = problem_of(gpu);
  if (problem.empty()) {
    return {.device = gpu};
  }
  return {.device = gpu,
          .problem = fmt::format("{} failed the self-check: {} (`rhea doctor --gpu` prints a full report)", gpu.str(), problem)};
}

at::Device fall_back_to_cpu(const std::string& wanted, const std::string& problem) {
  if (wanted != "auto") {
    fail("{}. Use the device \"cpu\" or \"auto\"", problem);
  }
  log_warning("{}. Using the CPU instead", problem);
  return at::kCPU;
}

// Machines have GPUs of one kind.
std::string name_of_gpu() {
  std::error_code error;
  for (const auto& gpu : std::filesystem::directory_iterator("/proc/driver/nvidia/gpus", error)) {
    std::ifstream information(gpu.path() / "information");
    for (std::string line; std::getline(information, line);) {
      if (line.starts_with("Model:")) {
        const auto start = line.find_first_not_of(" \t", std::string_view("Model:").size());
        return start == std::string::npos ? "cuda" : line.substr(start);
      }
    }
  }
  return "cuda";
}

}  // namespace rhea
