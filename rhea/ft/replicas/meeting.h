// Ranks of several replica groups meet, while some of them may end.
#pragma once

#include "rhea/core/host_port.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/ranks.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

inline constexpr std::string_view kReplicaDim = "replica";

// This rank and its counterparts in the other replicas, along kReplicaDim. Their peer watch covers all ranks of the quorum.
struct MetRanks {
  Ranks ranks;
  Mesh mesh;
  std::vector<std::string> addresses = {};  // of each, as it told the others
};

struct MeetingPlace {
  HostPort store;                  // that one of the groups serves
  std::string prefix;              // of this meeting's keys
  int rank = 0, size = 1;          // in the quorum, replica after replica
  std::vector<MeshDim> dims = {};  // must be the same on all
  std::string address = {};        // of this rank, for the others
  GlooOptions gloo = {};
};

// `require_living` is called at growing intervals, and throws when one of them has ended: the others would wait for it in vain.
// Throws Error too when they do not come within `timeout`, or stop responding.
std::unique_ptr<MetRanks> meet_ranks(const MeetingPlace& place, const std::function<void()>& require_living,
                                     int ranks_per_replica = 1, std::chrono::seconds timeout = std::chrono::seconds(5));

}  // namespace rhea
