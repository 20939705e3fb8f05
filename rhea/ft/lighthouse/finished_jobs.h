// Remembers which jobs have finished, so that a late replica neither waits for them nor trains their steps again.
//
// A job is known by a hash of its settings and inputs, so a longer or changed one is another job. The same job starts anew when a
// replica comes back under the name of one that has finished it.
#pragma once

#include "rhea/ft/lighthouse/quorum.h"

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace rhea::ft {

class FinishedJobs {
 public:
  // A replica without a job, or with 0, is never late.
  void set_job(const std::string& replica_id, std::uint64_t job) { job_of_[replica_id] = job; }
  void keep_only_live(const Attendance& attendance);

  // `running` has the ids of all replicas that the lighthouse hears from.
  void finish(std::uint64_t job, const Member& finisher, std::set<std::string> running);
  // Forgets the end of a job that this quorum continues or starts anew.
  void note_quorum(const std::vector<Member>& members);

  // Returns whether these members would train the steps of a finished job again.
  [[nodiscard]] bool would_repeat(const std::vector<Member>& members) const;
  // Returns the last step of its job if a replica that asks for a quorum should give up, else 0. Where a job may yet continue or
  // start anew, that takes until `has_waited`.
  [[nodiscard]] std::int64_t missed_end(const Member& member, const std::map<std::string, Member>& live, bool has_waited) const;

 private:
  struct End {
    std::uint64_t job = 0;
    std::int64_t step = 0;
    std::set<std::string> running;         // ids, when the first replica finished
    std::set<std::string> finishers = {};  // names
  };

  [[nodiscard]] const End* end_ahead_of(const Member& member) const;
  [[nodiscard]] bool belongs_to(const End& end, const Member& member) const;
  [[nodiscard]] bool continues(const End& end, const Member& member) const;
  [[nodiscard]] bool starts_anew(const End& end, const Member& member) const;

  std::map<std::string, std::uint64_t> job_of_;
  std::deque<End> ends_;  // the latest last
};

}  // namespace rhea::ft
