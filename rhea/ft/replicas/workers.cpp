#include "rhea/ft/replicas/workers.h"

#include <algorithm>

namespace rhea {

std::vector<const ft::Member*> furthest(const ft::Quorum& quorum) {
  const std::int64_t step = std::ranges::max(quorum.members, {}, &ft::Member::step).step;
  std::vector<const ft::Member*> members;
  for (const ft::Member& member : quorum.members) {
    if (member.step == step) {
      members.push_back(&member);
    }
  }
  return members;
}

std::vector<bool> which_work(const ft::Quorum& quorum) {
  const std::int64_t step = furthest(quorum).front()->step;
  std::vector<bool> works;
  for (const ft::Member& member : quorum.members) {
    works.push_back(member.step == step);
  }
  return works;
}

std::optional<MeetingPlace> place_among_workers(MeetingPlace place, const std::vector<bool>& works, const ReplicaMesh& mesh) {
  const int ranks = place.size / static_cast<int>(works.size());
  const auto own = works.begin() + (place.rank / ranks);
  const auto workers = static_cast<int>(std::ranges::count(works, true));
  if (!*own || workers == std::ssize(works)) {
    return std::nullopt;
  }
  place.rank = (static_cast<int>(std::count(works.begin(), own, true)) * ranks) + (place.rank % ranks);
  place.size = workers * ranks;
  place.dims = mesh.dims(workers);
  return place;
}

}  // namespace rhea
