// The members of a quorum that have its latest step. They compute, while the others heal.
#pragma once

#include "rhea/ft/lighthouse/quorum.h"
#include "rhea/ft/replicas/replica_mesh.h"

#include <optional>
#include <vector>

namespace rhea {

std::vector<const ft::Member*> furthest(const ft::Quorum& quorum);
// Tells for each member whether it is one of them.
std::vector<bool> which_work(const ft::Quorum& quorum);

// Takes this rank's place in the quorum. Returns its place among those members, if it is one of them and others heal.
std::optional<MeetingPlace> place_among_workers(MeetingPlace place, const std::vector<bool>& works, const ReplicaMesh& mesh);

}  // namespace rhea
