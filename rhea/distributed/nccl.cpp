#include "rhea/distributed/nccl.h"

#include "rhea/core/error.h"
#include "rhea/core/module.h"

#include <torch/csrc/distributed/c10d/Backend.hpp>
#include <torch/csrc/distributed/c10d/Store.hpp>

#include <dlfcn.h>

namespace rhea {
namespace {

// Defined in module/nccl_backend.cpp.
using MakeNcclBackend = c10d::Backend*(c10d::Store* store, const char* name, int rank, int size, std::int64_t timeout_seconds);

MakeNcclBackend* load_nccl() {
  void* const module = load_module("nccl");
  if (module == nullptr) {
    fail("this Rhea was built against a libtorch without NCCL (docs/installation.md says how to build it with one)");
  }
  void* const function = ::dlsym(module, "rhea_make_nccl_backend");
  if (function == nullptr) {
    fail("librhea_nccl.so belongs to another version of Rhea");
  }
  return reinterpret_cast<MakeNcclBackend*>(function);  // NOLINT(*-reinterpret-cast)
}

}  // namespace

std::string why_no_nccl() {
  try {
    load_nccl();
    return "";
  } catch (const Error& error) {
    return error.what();
  }
}

BackendFactory nccl_backends(const std::shared_ptr<c10d::Store>& store, std::chrono::seconds timeout) {
  return [make = load_nccl(), store, timeout](const std::string& name, int rank, int size) {
    return c10::intrusive_ptr<c10d::Backend>::reclaim(make(store.get(), name.c_str(), rank, size, timeout.count()));
  };
}

}  // namespace rhea
