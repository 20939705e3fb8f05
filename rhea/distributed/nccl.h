// NCCL backends, from librhea_nccl.so (module/). That module is built only against a CUDA build of libtorch, and loaded only
// when several ranks have GPUs, so the rest of Rhea runs with either build.
#pragma once

#include "rhea/distributed/native_group.h"

#include <chrono>
#include <memory>
#include <string>

namespace c10d {
class Store;
}

namespace rhea {

// Returns why this installation has no NCCL; empty if it has.
std::string why_no_nccl();

// `timeout` is that of one collective. Throws Error if there is no NCCL.
BackendFactory nccl_backends(const std::shared_ptr<c10d::Store>& store, std::chrono::seconds timeout);

}  // namespace rhea
