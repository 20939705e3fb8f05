// How a replica keeps clear of members that it cannot train with, and of a job that has finished.

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/addresses.h"
#include "rhea/distributed/pulse.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/ft/replicas/checkpoint_watch.h"
#include "rhea/ft/replicas/handshake.h"
#include "rhea/ft/replicas/link_watch.h"
#include "rhea/ft/replicas/network.h"
#include "rhea/ft/replicas/replicas.h"
#include "rhea/train/progress.h"

namespace rhea {

// A newcomer that is outvoted exits at once. One that comes back with other settings therefore belongs to a running job, which
// wins even if it is behind. Of two running jobs, the one that is behind leaves.
void Replicas::check_members(const ft::Quorum& quorum) {
  constexpr int kMostOfRunningJob = 5;
  for (const ft::Member& member : quorum.members) {
    const std::string name = ft::name_of(member.replica_id);
    const std::string found = settings_conflicts(handshake_, member.settings);
    const int times = found.empty() ? 0 : ++disagreements_[member.replica_id];
    if (has_joined_ ? times > kMostOfRunningJob && member.step >= state_.progress.step : times > 1) {
      fail_usage("{} trains with different settings or inputs: {}. Give each job its own lighthouse", name, found);
    }
    if (name == options_.name && member.replica_id != replica_id_ && found.empty() && quorum.id != quorum_id_) {
      log_warning(
          "the process at {} is {} too. Give each replica its own fault_tolerance.replica_id, and each job its own lighthouse",
          member.store_address, name);
    }
    if (is_loopback(network_->host()) && !is_loopback(parse_address(member.store_address).host) && quorum.id != quorum_id_) {
      log_warning("this replica listens only on loopback, but {} is at {}. If that is another machine, set GLOO_SOCKET_IFNAME",
                  name, member.store_address);
    }
  }
}

// The peer watch connects each rank only to the first, so it misses a cut between two others, and a barrier has no timeout.
void Replicas::watch_for_stalls(const ft::Quorum& quorum, const PeerWatch& peers) {
  if (!network_->speaks()) {
    return;
  }
  network_->links().forget_replaced(quorum.members);
  stall_watch_ = network_->links().watch_for_stalls(quorum.members, attempts_, peers, options_.timeout);
}

// Only the lighthouse knows whether the others can go on without a busy replica. Unlike break_off(), find_hanging() ends the
// waits of all ranks.
void Replicas::watch_for_hangs(const ft::Quorum& quorum, const PeerWatch& peers) {
  mesh_.quorum_->report_waits_to(network_->activity());
  if (mesh_.workers_ != nullptr) {
    mesh_.workers_->report_waits_to(network_->activity());
  }
  const auto check = [this, &peers, members = quorum.members](std::chrono::seconds /*waited*/) {
    if (network_->speaks() && network_->lighthouse().has_left_behind(members)) {
      peers.find_hanging();
    } else {
      peers.find_silent();
    }
  };
  pulse_ = std::make_unique<Pulse>(std::chrono::seconds(1), check);
}

void Replicas::require_unfinished_job() const {
  const std::int64_t heard = network_->speaks() ? network_->lighthouse().missed_end() : 0;
  const std::int64_t last_step = all_reduce(world_.group(), heard, ReduceOp::kMax);
  if (last_step == 0) {
    return;
  }
  if (checkpoints_) {
    network_->activity().set_paused(true);
    checkpoints_->stop_once_saved(last_step, options_.timeout);
  }
  fail_as_late(last_step);
}

void Replicas::report_finished_job() const {
  const bool is_interrupted = std::uncaught_exceptions() > 0 || is_leaving_ || state_.progress.stopped;
  if (has_joined_ && !is_interrupted && network_->speaks()) {
    network_->lighthouse().finish(as_member(), job_hash(handshake_));
  }
}

}  // namespace rhea
