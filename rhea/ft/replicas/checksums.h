// The checksums that replicas compare in every step, and the majority vote on them.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/train/training_state.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// Checksums are never negative, so a max all-reduce gathers them over this placeholder.
inline constexpr std::int64_t kNoChecksum = -1;

std::int64_t batch_checksum(std::span<const Batch> batches);

struct ChecksumMismatch {
  enum class Subject { kBatch, kWeights, kFrozenWeights };
  Subject subject;
  std::vector<std::size_t> majority = {};   // replica indices; empty unless more than half of the voters agree
  std::vector<std::size_t> minority = {};   // all other voters
  std::vector<std::string> platforms = {};  // describe_platform() of each replica; empty if the exchange failed
};

// Takes one checksum per rank, replica after replica. Replicas with kNoChecksum do not vote. Returns nothing if all agree.
std::optional<ChecksumMismatch> vote_on_checksums(ChecksumMismatch::Subject subject, std::span<const std::int64_t> checksums,
                                                  std::size_t ranks_per_replica);

// Names the instruction set and the build, which decide how this process rounds.
std::string describe_platform();

}  // namespace rhea
