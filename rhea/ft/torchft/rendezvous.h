// The rendezvous of a torchft quorum, in which Rhea's replicas also compare their weights.
//
// torchft's protocol heals only a replica that is behind. But one that is cut off during a step's last all-reduce may commit a
// step that the others repeat without it, and rejoin at their step with other weights.
#pragma once

#include "rhea/distributed/gloo.h"
#include "rhea/ft/lighthouse/assignment.h"

namespace rhea {

struct TorchftRendezvous {
  std::shared_ptr<ProcessGroup> group;
  // The checksums differ, and the winning one is not this replica's. It must discard the step, so that it heals in the next.
  bool is_outvoted = false;
};

// With kNoChecksum, this replica does not vote. Empty settings are not compared. Blocks until all members have connected.
// Throws UsageError if this replica must leave for its settings.
TorchftRendezvous connect_torchft_quorum(const ft::Quorum& quorum, const ft::Assignment& own, const GlooOptions& gloo,
                                         std::int64_t checksum, const std::string& settings);

}  // namespace rhea
