// The only code of Rhea that needs a CUDA build of libtorch. rhea/distributed/nccl.cpp loads it.
#include <torch/csrc/distributed/c10d/PrefixStore.hpp>
#if __has_include(<torch/csrc/distributed/c10d/ProcessGroupNCCL.hpp>)
#include <torch/csrc/distributed/c10d/ProcessGroupNCCL.hpp>
#else
#include <torch/csrc/distributed/c10d/nccl2/ProcessGroupNCCL.hpp>
#define RHEA_HAS_ONLY_NCCL2
#endif

#include <chrono>
#include <cstdint>

#ifdef USE_C10D_NCCL  // as in c10d's header: tools also parse this file against a CPU build

#ifdef RHEA_HAS_ONLY_NCCL2
using NcclBackend = c10d::nccl2::ProcessGroupNCCL;
#else
using NcclBackend = c10d::ProcessGroupNCCL;
#endif

// Returns an owning pointer, for intrusive_ptr::reclaim(). The communicator is made by its first operation at the latest.
extern "C" __attribute__((visibility("default"))) c10d::Backend* rhea_make_nccl_backend(c10d::Store* store, const char* name,
                                                                                        int rank, int size,
                                                                                        std::int64_t timeout_seconds) {
  auto options = NcclBackend::Options::create();
  options->timeout = std::chrono::seconds(timeout_seconds);
  options->group_name = name;
  auto prefixed =
      c10::make_intrusive<c10d::PrefixStore>(std::string("nccl/") + name, c10::intrusive_ptr<c10d::Store>::reclaim_copy(store));
  auto backend = c10::make_intrusive<NcclBackend>(std::move(prefixed), rank, size, std::move(options));
#ifdef RHEA_HAS_ONLY_NCCL2
  backend->setBoundDeviceId(at::Device(at::kCUDA, c10::cuda::current_device()));  // makes the communicator
#endif
  return backend.release();
}

#endif
