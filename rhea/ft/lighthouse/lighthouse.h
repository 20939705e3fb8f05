// Brings replica groups together: each asks before a step, and all that train it get the same quorum as an answer.
//
//   Lighthouse lighthouse({.min_replicas = 2});
//   lighthouse.heartbeat("first");  // every 100 ms, by whoever serves the network
//   lighthouse.ask({.replica_id = "first"}, [](const Quorum& quorum) { ... });
//
// A group that dies is noticed when its manager's port closes (PortWatch), a silent one after the heartbeat timeout.
// All functions may be called from any thread.
#pragma once

#include "rhea/ft/lighthouse/broken_links.h"
#include "rhea/ft/lighthouse/finished_jobs.h"
#include "rhea/ft/lighthouse/port_watch.h"
#include "rhea/ft/lighthouse/quorum.h"
#include "rhea/ft/lighthouse/stragglers.h"

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace rhea::ft {

// For people: the status page and the metrics are made of it.
struct LighthouseStatus {
  struct Group {
    std::string replica_id = {}, address = {};
    std::int64_t step = 0;
    std::int64_t commit_failures = 0;
    double heartbeat_age = 0;  // seconds
    bool is_asking = false, is_in_quorum = false;
  };
  struct Event {
    std::chrono::system_clock::time_point time;
    std::string text;
  };
  std::vector<Group> groups = {};  // that live or were in the last quorum
  std::int64_t quorum_id = 0;      // 0: none yet
  std::int64_t quorums = 0, losses = 0;
  std::string reason = {};         // why those that ask still wait; empty: nobody does
  std::vector<Event> events = {};  // the latest first
};

struct HeartbeatAnswer {
  std::int64_t quorum_id = 0;              // the last one; 0: none yet
  bool somebody_waits = false;             // to join it
  bool must_end = false;                   // somebody has asked for it
  std::set<std::string> left_behind = {};  // replicas that nobody should wait for
  std::int64_t missed_end = 0;             // the step at which its job has finished without it; 0: it has not
};

class Lighthouse {
 public:
  using Answer = std::function<void(const Quorum&)>;

  explicit Lighthouse(const QuorumPolicy& policy, std::chrono::milliseconds tick = std::chrono::milliseconds(100));
  Lighthouse(const Lighthouse&) = delete;
  Lighthouse& operator=(const Lighthouse&) = delete;

  // Answers once, with the first quorum that the member is in, from whatever thread completes it. Counts as a heartbeat.
  // `job` is as in FinishedJobs.
  std::uint64_t ask(Member member, Answer answer, std::uint64_t job = 0);
  // For a member that no longer waits. False: the answer is given or on its way.
  bool withdraw(std::uint64_t request);
  // `step`: that the group has reached; 0: it does not tell.
  HeartbeatAnswer heartbeat(const std::string& replica_id, std::int64_t step = 0, const ActivityReport& activity = {});
  // Notes that a replica has trained its job to the end.
  void finish(const std::string& replica_id, std::int64_t step, std::uint64_t job);

  // For a lighthouse on a new port, which no running replica can know: it need not listen for them before its first quorum.
  void assume_new_job();
  // Waits for replicas that may be ahead even if the members have no settings, as in pretrain_torchft.
  void expect_running_replicas();

  // Replaces the replicas that this one cannot connect to.
  void set_unreachable(const std::string& replica_id, std::set<std::string> others);

  // Tells the group to end when it next shows a sign of life. False: there is none of that name.
  bool end(const std::string& replica_id);

  LighthouseStatus status() const;

 private:
  struct Request {
    std::uint64_t number;
    Member member;
    Answer answer;
  };
  void run(const std::stop_token& stop, std::chrono::milliseconds tick);
  void lose(const std::string& replica_id);
  void decide();
  Verdict find_members(Clock::time_point now);
  std::vector<Request> take_answered();
  void forget_silent(Clock::time_point now);
  void leave_stragglers_behind(Clock::time_point now);
  std::int64_t missed_end(const std::string& replica_id) const;
  void note(std::string event);

  const QuorumPolicy policy_;
  mutable std::mutex mutex_;
  std::condition_variable_any ends_soon_;
  Attendance attendance_;
  BrokenLinks links_;
  Stragglers stragglers_;
  FinishedJobs finished_;
  Clock::time_point listens_until_ = Clock::now() + policy_.heartbeat_timeout;
  bool expects_running_replicas_ = false;
  std::map<std::string, Member> known_;             // what those that live said last
  std::map<std::string, Clock::time_point> ended_;  // whose last heartbeats may still be on their way
  std::set<std::string> to_end_;
  std::vector<Request> requests_;
  std::string reason_;
  std::deque<LighthouseStatus::Event> events_;
  std::uint64_t last_request_ = 0;
  std::int64_t last_id_, quorums_ = 0, losses_ = 0;
  PortWatch watch_;
  std::jthread thread_;  // last, so that it is joined first
};

}  // namespace rhea::ft
