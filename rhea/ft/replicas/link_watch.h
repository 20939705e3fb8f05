// Finds the replicas that this one cannot connect to, so that the lighthouse keeps them apart until the link is back.
#pragma once

#include "rhea/distributed/pulse.h"
#include "rhea/ft/lighthouse/quorum.h"

#include <atomic>
#include <map>

namespace rhea {
namespace ft {
class LighthouseClient;
}

// All members may be called from any thread.
class LinkWatch {
 public:
  explicit LinkWatch(ft::LighthouseClient& lighthouse);

  // Makes the probes go to the members' managers instead of their stores. Call it before the first.
  void probe_managers() { probed_address_ = &ft::Member::address; }

  // Connects to each, for a few seconds at most. Returns false if one does not accept.
  bool probe(const std::vector<ft::Member>& members);

  // While the result lives, probes the members whenever `attempts` has not changed for a quarter of `timeout`, and breaks off
  // `peers` if one is unreachable. Both must outlive the result.
  [[nodiscard]] std::unique_ptr<Pulse> watch_for_stalls(const std::vector<ft::Member>& members,
                                                        const std::atomic<std::int64_t>& attempts, const PeerWatch& peers,
                                                        std::chrono::seconds timeout);

  // Stops probing earlier processes of these replicas, which this one has just met.
  void forget_replaced(const std::vector<ft::Member>& members);

 private:
  bool update_links(const std::vector<ft::Member>& members, bool adds_failures);
  void probe_again();

  ft::LighthouseClient* lighthouse_;
  std::atomic<std::string ft::Member::*> probed_address_ = &ft::Member::store_address;
  std::mutex mutex_;
  std::map<std::string, ft::Member> unreachable_;  // by replica_id
  Pulse pulse_;
};

}  // namespace rhea
