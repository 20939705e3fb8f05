// Owns a c10d backend, and ties its failures to the job's PeerWatch.
#pragma once

#include "rhea/distributed/peer_watch.h"

#include <c10/util/intrusive_ptr.h>

#include <memory>

namespace c10d {
class Backend;
}

namespace rhea {

// Aborts the backend when a rank is lost: NCCL's kernels would wait for it until the timeout, and the host for them. The tensors
// of aborted work are garbage, but the step's next control message throws before the update.
class Communicator {
 public:
  Communicator(c10::intrusive_ptr<c10d::Backend> backend, std::shared_ptr<PeerWatch> watch);
  ~Communicator();
  Communicator(const Communicator&) = delete;
  Communicator& operator=(const Communicator&) = delete;

  c10d::Backend* operator->() const { return backend_.get(); }

 private:
  c10::intrusive_ptr<c10d::Backend> backend_;
  std::shared_ptr<PeerWatch> watch_;
  std::unique_ptr<PeerWatch::Interrupt> on_loss_;
};

}  // namespace rhea
