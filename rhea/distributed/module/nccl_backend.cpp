// The only code of Rhea that needs a CUDA build of libtorch. rhea/distributed/nccl.cpp loads it.
#include <torch/csrc/distributed/c10d/PrefixStore.hpp>
#include <torch/csrc/distributed/c10d/ProcessGroupNCCL.hpp>

#include <chrono>
#include <cstdint>

#ifdef USE_C10D_NCCL  // as in c10d's header: tools also parse this file against a CPU build

// Returns an owning pointer, for intrusive_ptr::reclaim(). The communicator is made in its first operation.
extern "C" __attribute__((visibility("default"))) c10d::Backend* rhea_make_nccl_backend(c10d::Store* store, const char* name,
                                                                                        int rank, int size,
                                                                                        std::int64_t timeout_seconds) {
  auto options = c10d::ProcessGroupNCCL::Options::create();
  options->timeout = std::chrono::seconds(timeout_seconds);
  options->group_name = name;
  auto prefixed =
      c10::make_intrusive<c10d::PrefixStore>(std::string("nccl/") + name, c10::intrusive_ptr<c10d::Store>::reclaim_copy(store));
  return c10::make_intrusive<c10d::ProcessGroupNCCL>(std::move(prefixed), rank, size, std::move(options)).release();
}

#endif
