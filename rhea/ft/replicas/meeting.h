// Ranks of several replica groups meet, while some of them may end.
#pragma once

#include "rhea/core/host_port.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/ranks.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

// The only dimension of a mesh of meet_quorum() that leaves ranks out.
inline constexpr std::string_view kCounterpartDim = "counterpart";

// The ranks of several replica groups that have met. Those of one group follow each other.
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

struct MetQuorum {
  std::unique_ptr<MetRanks> all;
  std::unique_ptr<MetRanks> workers = {};
};

// Connects this rank to every `stride`-th one: 1 gives all ranks, and the size of a replica gives one rank of each replica. The
// peer watch covers all ranks either way. Also connects the ranks of `workers` among themselves, if this rank is one of them.
// They are the replicas that compute while others heal.
//
// `require_living` is called at growing intervals, and throws when a rank has ended: the others would wait for it in vain.
// Throws Error too when they do not come in time, or stop responding.
MetQuorum meet_quorum(const MeetingPlace& place, const std::optional<MeetingPlace>& workers,
                      const std::function<void()>& require_living, int stride, std::chrono::seconds timeout);

}  // namespace rhea
