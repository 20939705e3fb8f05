#include "rhea/ft/lighthouse/stragglers.h"

#include <algorithm>

namespace rhea::ft {

void Stragglers::report(const std::string& replica_id, const ActivityReport& activity, Clock::time_point now) {
  if (activity.timeout.count() > 0) {
    Replica& replica = replicas_[replica_id];
    replica.activity = activity;
    replica.reported_at = now;
  }
}

void Stragglers::readmit(const std::string& replica_id) {
  if (const auto found = replicas_.find(replica_id); found != replicas_.end()) {
    left_behind_.erase(replica_id);
    found->second.activity = {.timeout = found->second.activity.timeout};
  }
}

void Stragglers::forget_silent_since(Clock::time_point time) {
  std::erase_if(replicas_, [time](const auto& entry) { return entry.second.reported_at < time; });
  std::erase_if(left_behind_, [this](const std::string& id) { return !replicas_.contains(id); });
}

// The wait of a replica that joins or heals does not count, since it could not train on.
bool Stragglers::is_overdue(const Member& member, const std::map<std::string, Member>& live, const Attendance& attendance) const {
  const Replica& replica = replicas_.at(member.replica_id);
  if (replica.activity.busy / replica.timeouts < replica.activity.timeout) {
    return false;
  }
  return std::ranges::any_of(replicas_, [&](const auto& entry) {
    const auto& [id, other] = entry;
    const bool has_waited = other.activity.waiting / replica.timeouts >= other.activity.timeout;
    return has_waited && live.contains(id) && live.at(id).step >= member.step &&
           (!attendance.previous || contains(attendance.previous->members, id));
  });
}

std::vector<std::string> Stragglers::leave_behind(const std::map<std::string, Member>& live, const Attendance& attendance,
                                                  std::size_t min_replicas) {
  std::vector<std::string> leaving;
  std::vector<std::string> overdue;
  for (const auto& [id, replica] : replicas_) {
    if (!live.contains(id) || attendance.asking.contains(id)) {
      continue;
    }
    if (replica.activity.is_paused) {
      leaving.push_back(id);
    } else if (is_overdue(live.at(id), live, attendance)) {
      overdue.push_back(id);
    }
  }
  if (live.size() - leaving.size() - overdue.size() >= min_replicas) {
    for (const std::string& id : overdue) {
      replicas_.at(id).timeouts *= 2;
      leaving.push_back(id);
    }
  }
  left_behind_.insert(leaving.begin(), leaving.end());
  return leaving;
}

}  // namespace rhea::ft
