// Which replicas cannot connect to each other, as they report it, and which of them can train together.
#pragma once

#include "rhea/ft/lighthouse/quorum.h"

#include <map>
#include <set>

namespace rhea::ft {

class BrokenLinks {
 public:
  void set(const std::string& replica_id, std::set<std::string> unreachable);
  void keep_only_live(const Attendance& attendance);

  // Tells whether the replica is outside the last quorum, and cut off from a live member of it.
  [[nodiscard]] bool is_locked_out(const std::string& replica_id, const Attendance& attendance) const;

  // Applies decide_quorum(), and keeps members that all reach each other.
  [[nodiscard]] Verdict decide(const Attendance& attendance, const QuorumPolicy& policy, Clock::time_point now) const;

 private:
  [[nodiscard]] bool is_broken(const std::string& a, const std::string& b) const;
  [[nodiscard]] std::int64_t count_broken(const Member& member, const std::vector<Member>& others) const;
  [[nodiscard]] Verdict connected_members(std::vector<Member> members, std::size_t fewest) const;

  std::map<std::string, std::set<std::string>> unreachable_;
};

}  // namespace rhea::ft
