// A process group on the native collectives of a c10d backend: NCCL on GPUs, and Gloo, which runs the same code, on CPUs.
//
// Tensors of the backend's device go through it. So do sums of fp64 CPU tensors, such as a step's counts and losses, for
// which the host waits. Barriers, and other CPU tensors beside a GPU, go through a Gloo group.
// The backend chooses the order of a sum, so results agree across layouts within a tolerance, not bitwise.
// With NCCL, Pending::wait() makes the current CUDA stream wait, not the host.
#pragma once

#include "rhea/distributed/peer_watch.h"
#include "rhea/distributed/process_group.h"

#include <c10/util/intrusive_ptr.h>

#include <compare>
#include <functional>
#include <memory>
#include <set>
#include <string>

namespace c10d {
class Backend;
}

namespace rhea {

// Returns this rank's end of a new communicator. All its ranks call it with the same name.
using BackendFactory = std::function<c10::intrusive_ptr<c10d::Backend>(const std::string& name, int rank, int size)>;

// `control` has the same ranks. A collective: it verifies the backend with one all-reduce, and throws Error if that fails.
std::shared_ptr<ProcessGroup> make_native_group(std::shared_ptr<ProcessGroup> control, const std::string& name, at::Device device,
                                                BackendFactory make_backend, std::shared_ptr<PeerWatch> watch,
                                                std::chrono::seconds timeout);

// NCCL ignores tags, and runs a communicator's operations in order: an early recv() would block a later send(). So a native group
// has one communicator for each channel, which it makes for the first message. That message blocks both ranks until they meet.
struct Channel {
  int from, to, tag;
  auto operator<=>(const Channel&) const = default;
};

// Sends a first message on each channel, in an order that cannot deadlock. All ranks of the group pass the same channels.
void connect_channels(ProcessGroup& group, at::Device device, const std::set<Channel>& channels);

}  // namespace rhea
