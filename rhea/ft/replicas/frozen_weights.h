// The vote on frozen weights, such as the base model under an adapter. Healing does not send them, so a replica that loses
// leaves.
#pragma once

#include "rhea/ft/replicas/checksums.h"

#include <ATen/core/Tensor.h>

namespace rhea {

class Model;

// What one rank says of its frozen weights. No value of a voter is negative.
struct FrozenBallot {
  std::int64_t checksum = kNoChecksum;
  std::int64_t format = kNoChecksum;  // a hash of how they are stored, which may depend on the device
  std::int64_t age = kNoChecksum;     // steps that this process has committed with this checksum
};

// Returns a checksum of the bytes as an int32 scalar on their device.
at::Tensor wrapping_sum(const at::Tensor& values);

// Reads all frozen weights and the registered tensors once, on their device.
FrozenBallot next_frozen_ballot(const Model& model, const FrozenBallot& previous, std::span<const at::Tensor> registered = {});

// Takes one ballot per rank, replica after replica, and compares those of one format. The checksum with the most votes wins, and
// of equally many the oldest: the other one has just changed, or just joined.
std::optional<ChecksumMismatch> vote_on_frozen_weights(std::span<const FrozenBallot> ballots, std::size_t ranks_per_replica);

}  // namespace rhea
