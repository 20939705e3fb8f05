// Finds the replicas that keep the others waiting although their heartbeats arrive.
//
// A hang cannot be told from a long evaluation or save. So a straggler is left behind only until it asks for a quorum again, and
// gets twice the time after that: a replica that is always slow soon stays in the job.
#pragma once

#include "rhea/ft/lighthouse/activity.h"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace rhea::ft {

class Stragglers {
 public:
  void report(const std::string& replica_id, const ActivityReport& activity, Clock::time_point now);
  void readmit(const std::string& replica_id);
  void forget_silent_since(Clock::time_point time);

  // Returns the replicas of `live` that are left behind from now on. It keeps the newest state and `min_replicas` in the job.
  std::vector<std::string> leave_behind(const std::map<std::string, Member>& live, const Attendance& attendance,
                                        std::size_t min_replicas);

  [[nodiscard]] const std::set<std::string>& left_behind() const { return left_behind_; }

 private:
  struct Replica {
    ActivityReport activity;
    Clock::time_point reported_at;
    std::int64_t timeouts = 1;  // that the others wait for it
  };

  [[nodiscard]] bool is_overdue(const Member& member, const std::map<std::string, Member>& live,
                                const Attendance& attendance) const;

  std::map<std::string, Replica> replicas_;
  std::set<std::string> left_behind_;
};

}  // namespace rhea::ft
