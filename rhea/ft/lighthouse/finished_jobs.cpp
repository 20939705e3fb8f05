#include "rhea/ft/lighthouse/finished_jobs.h"

#include <algorithm>
#include <utility>

namespace rhea::ft {

void FinishedJobs::keep_only_live(const Attendance& attendance) {
  std::erase_if(job_of_, [&attendance](const auto& entry) {
    return !attendance.heartbeats.contains(entry.first) && !attendance.asking.contains(entry.first);
  });
}

void FinishedJobs::finish(std::uint64_t job, const Member& finisher, std::set<std::string> running) {
  constexpr std::size_t kKeptJobs = 100;
  auto end = std::ranges::find(ends_, job, &End::job);
  if (end == ends_.end()) {
    end = ends_.insert(end, End{.job = job, .step = finisher.step, .running = std::move(running)});
  }
  end->finishers.insert(name_of(finisher.replica_id));
  if (ends_.size() > kKeptJobs) {
    ends_.pop_front();
  }
}

void FinishedJobs::note_quorum(const std::vector<Member>& members) {
  std::erase_if(ends_, [&](const End& end) {
    return std::ranges::any_of(members, [&](const Member& member) { return belongs_to(end, member) || continues(end, member); });
  });
}

bool FinishedJobs::belongs_to(const End& end, const Member& member) const {
  return job_of_.contains(member.replica_id) && job_of_.at(member.replica_id) == end.job;
}

// Replicas may end at different steps: each stops early by its own scores, and in torchft's protocol each has its own data.
bool FinishedJobs::continues(const End& end, const Member& member) const {
  return member.step >= end.step && (belongs_to(end, member) || end.running.contains(member.replica_id));
}

bool FinishedJobs::starts_anew(const End& end, const Member& member) const {
  return belongs_to(end, member) && end.finishers.contains(name_of(member.replica_id)) &&
         !end.running.contains(member.replica_id);
}

const FinishedJobs::End* FinishedJobs::end_ahead_of(const Member& member) const {
  const auto found =
      std::ranges::find_if(ends_, [&](const End& end) { return belongs_to(end, member) && member.step < end.step; });
  return found == ends_.end() ? nullptr : &*found;
}

bool FinishedJobs::would_repeat(const std::vector<Member>& members) const {
  return std::ranges::any_of(members, [&](const Member& member) {
    const End* end = end_ahead_of(member);
    return end != nullptr &&
           std::ranges::none_of(members, [&](const Member& other) { return continues(*end, other) || starts_anew(*end, other); });
  });
}

std::int64_t FinishedJobs::missed_end(const Member& member, const std::map<std::string, Member>& live, bool has_waited) const {
  const End* end = end_ahead_of(member);
  if (end == nullptr) {
    return 0;
  }
  bool may_go_on = !end->running.contains(member.replica_id);
  for (const auto& [id, other] : live) {
    if (other.step < end->step && starts_anew(*end, other)) {
      return 0;  // a new job, or one that lost its last save, waits for its replicas as long as it takes
    }
    may_go_on = may_go_on || continues(*end, other);
  }
  return may_go_on && !has_waited ? 0 : end->step;
}

}  // namespace rhea::ft
