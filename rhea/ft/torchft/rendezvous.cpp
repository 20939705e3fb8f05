#include "rhea/ft/torchft/rendezvous.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/store.h"
#include "rhea/ft/replicas/checksums.h"
#include "rhea/ft/replicas/handshake.h"
#include "rhea/ft/replicas/network.h"

#include <fmt/format.h>

namespace rhea {
namespace {

std::string checksum_key(std::size_t rank) {
  return fmt::format("rhea/weight_checksum/{}", rank);
}

std::string settings_key(std::size_t rank) {
  return fmt::format("rhea/settings/{}", rank);
}

std::vector<std::optional<std::string>> values_of_members(c10d::Store& store, std::size_t replicas,
                                                          std::string (*key_of)(std::size_t)) {
  std::vector<std::string> keys;
  keys.reserve(replicas);
  for (std::size_t rank = 0; rank < replicas; ++rank) {
    keys.push_back(key_of(rank));
  }
  return find_values(store, keys);
}

// The furthest of Rhea's replicas decides, and of several the first. So a job that is running outlasts a newcomer.
void require_settings_of_job(c10d::Store& store, const ft::Quorum& quorum, const std::string& own) {
  const auto settings = values_of_members(store, quorum.members.size(), settings_key);
  const ft::Member* leader = nullptr;
  std::string expected;
  for (std::size_t rank = 0; rank < quorum.members.size(); ++rank) {
    const std::string other = settings[rank].value_or("");
    if (!other.empty() && (leader == nullptr || quorum.members[rank].step > leader->step)) {
      leader = &quorum.members[rank];
      expected = other;
    }
  }
  if (leader != nullptr && !own.empty() && own != expected) {
    fail_usage("{} has {}, so the replicas would train different models. Give all the same settings",
               ft::name_of(leader->replica_id), settings_conflicts(own, expected));
  }
}

struct Ballots {
  std::vector<std::int64_t> checksums;
  bool is_complete = true;
};

// Each replica sets its key before it connects, so all read the same. Python replicas set none.
Ballots read_ballots(c10d::Store& store, std::size_t replicas) {
  Ballots ballots;
  for (const std::optional<std::string>& value : values_of_members(store, replicas, checksum_key)) {
    ballots.checksums.push_back(value ? std::stoll(*value) : kNoChecksum);
    ballots.is_complete = ballots.is_complete && value.has_value();
  }
  return ballots;
}

// Each history is a valid one, so without a majority the first wins. A replica that is behind loses too: its source may have.
bool loses_vote(const Ballots& ballots, std::size_t rank) {
  const std::vector<std::int64_t>& checksums = ballots.checksums;
  const auto mismatch = vote_on_checksums(ChecksumMismatch::Subject::kWeights, checksums, /*ranks_per_replica=*/1);
  if (!mismatch) {
    return false;
  }
  if (!ballots.is_complete) {
    log_warning(
        "weight checksums differ, perhaps only by rounding, and Python replicas send none. To be sure of one model, restart all "
        "replicas but one without their checkpoints");
  }
  const std::size_t winner = mismatch->majority.empty() ? mismatch->minority.front() : mismatch->majority.front();
  return checksums[rank] != checksums[winner];
}

}  // namespace

TorchftRendezvous connect_torchft_quorum(const ft::Quorum& quorum, const ft::Assignment& own, const GlooOptions& gloo,
                                         std::int64_t checksum, const std::string& settings) {
  const HostPort address = parse_address(own.store_address);
  const auto store = connect_store(address.host, address.port, fmt::format("torchft/{}", quorum.id), gloo.timeout);
  const std::size_t replicas = quorum.members.size();
  set_value(*store, checksum_key(own.rank), std::to_string(checksum));
  if (!settings.empty()) {
    set_value(*store, settings_key(own.rank), settings);
  }
  auto group = make_gloo_group(store, "0", static_cast<int>(own.rank), static_cast<int>(replicas), gloo);
  require_settings_of_job(*store, quorum, settings);
  return {.group = std::move(group), .is_outvoted = loses_vote(read_ballots(*store, replicas), own.rank)};
}

}  // namespace rhea
