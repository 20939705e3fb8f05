#include "rhea/ft/lighthouse/broken_links.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea::ft {

void BrokenLinks::set(const std::string& replica_id, std::set<std::string> unreachable) {
  unreachable_.erase(replica_id);
  if (!unreachable.empty()) {
    unreachable_.emplace(replica_id, std::move(unreachable));
  }
}

void BrokenLinks::keep_only_live(const Attendance& attendance) {
  std::erase_if(unreachable_, [&attendance](const auto& entry) { return !attendance.heartbeats.contains(entry.first); });
}

bool BrokenLinks::is_broken(const std::string& a, const std::string& b) const {
  return (unreachable_.contains(a) && unreachable_.at(a).contains(b)) ||
         (unreachable_.contains(b) && unreachable_.at(b).contains(a));
}

std::int64_t BrokenLinks::count_broken(const Member& member, const std::vector<Member>& others) const {
  return std::ranges::count_if(others, [&](const Member& other) { return is_broken(member.replica_id, other.replica_id); });
}

bool BrokenLinks::is_locked_out(const std::string& replica_id, const Attendance& attendance) const {
  if (unreachable_.empty() || !attendance.previous || contains(attendance.previous->members, replica_id)) {
    return false;
  }
  return std::ranges::any_of(attendance.previous->members, [&](const Member& member) {
    return attendance.heartbeats.contains(member.replica_id) && is_broken(replica_id, member.replica_id);
  });
}

// Grows a set from each replica that is furthest ahead, and takes the largest. A cut can leave one replica alone with the last
// step, so those one step behind are tried too.
Verdict BrokenLinks::connected_members(std::vector<Member> members, std::size_t fewest) const {
  std::map<std::string, std::int64_t> broken;
  for (const Member& member : members) {
    broken[member.replica_id] = count_broken(member, members);
  }
  std::ranges::stable_sort(members, std::greater(),
                           [&broken](const Member& member) { return std::pair(member.step, -broken.at(member.replica_id)); });
  std::vector<Member> largest;
  for (const Member& first : members) {
    std::vector<Member> chosen = {first};
    for (const Member& member : members) {
      if (&member != &first && count_broken(member, chosen) == 0) {
        chosen.push_back(member);
      }
    }
    if (chosen.size() > largest.size() && first.step >= members.front().step - 1) {
      largest = chosen;
    }
  }
  if (largest.size() >= fewest) {
    std::ranges::sort(largest, {}, &Member::replica_id);
    return {.members = largest};
  }
  return {.reason = fmt::format("fewer than {} replica groups reach each other and the newest state (--min_replicas)", fewest)};
}

Verdict BrokenLinks::decide(const Attendance& attendance, const QuorumPolicy& policy, Clock::time_point now) const {
  Verdict verdict = decide_quorum(attendance, policy, now);
  if (unreachable_.empty() || verdict.members.empty()) {
    return verdict;
  }
  if (std::ranges::all_of(verdict.members, [&](const Member& member) { return is_locked_out(member.replica_id, attendance); })) {
    return {.reason = fmt::format("{} and the replica groups that train do not reach each other", names_of(verdict.members))};
  }
  const std::size_t fewest = std::min(policy.min_replicas, verdict.members.size());
  return connected_members(std::move(verdict.members), fewest);
}

}  // namespace rhea::ft
