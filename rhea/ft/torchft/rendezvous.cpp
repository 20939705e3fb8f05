#include "rhea/ft/torchft/rendezvous.h"

#include "rhea/distributed/store.h"
#include "rhea/ft/replicas/checksums.h"
#include "rhea/ft/replicas/network.h"

#include <fmt/format.h>

namespace rhea {
namespace {

std::string checksum_key(std::size_t rank) {
  return fmt::format("rhea/weight_checksum/{}", rank);
}

// Each replica sets its key before it connects, so all read the same. Python replicas set none.
std::vector<std::int64_t> read_checksums(c10d::Store& store, std::size_t replicas) {
  std::vector<std::int64_t> checksums(replicas, kNoChecksum);
  for (std::size_t rank = 0; rank < replicas; ++rank) {
    if (const auto value = find_value(store, checksum_key(rank))) {
      checksums[rank] = std::stoll(*value);
    }
  }
  return checksums;
}

// Each history is a valid one, so without a majority the first wins. A replica that is behind loses too: its source may have.
bool loses_vote(const std::vector<std::int64_t>& checksums, std::size_t rank) {
  const auto mismatch = vote_on_checksums(ChecksumMismatch::Subject::kWeights, checksums, /*ranks_per_replica=*/1);
  if (!mismatch) {
    return false;
  }
  const std::size_t winner = mismatch->majority.empty() ? mismatch->minority.front() : mismatch->majority.front();
  return checksums[rank] != checksums[winner];
}

}  // namespace

TorchftRendezvous connect_torchft_quorum(const ft::Quorum& quorum, const ft::Assignment& own, const GlooOptions& gloo,
                                         std::int64_t checksum) {
  const HostPort address = parse_address(own.store_address);
  const auto store = connect_store(address.host, address.port, fmt::format("torchft/{}", quorum.id), gloo.timeout);
  const std::size_t replicas = quorum.members.size();
  set_value(*store, checksum_key(own.rank), std::to_string(checksum));
  auto group = make_gloo_group(store, "0", static_cast<int>(own.rank), static_cast<int>(replicas), gloo);
  return {.group = std::move(group), .is_outvoted = loses_vote(read_checksums(*store, replicas), own.rank)};
}

}  // namespace rhea
