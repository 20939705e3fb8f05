// Which replica groups train the next step together: the rules of torchft's lighthouse, as functions of who is there and of the
// time. rhea/ft/README.md explains them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rhea::ft {

using Clock = std::chrono::steady_clock;

// A replica group, as it describes itself when it asks for the others.
struct Member {
  std::string replica_id;            // another one each time that the group starts
  std::string address = {};          // of its manager: "http://host:port"
  std::string store_address = {};    // of a c10d store that its members can meet at: "host:port"
  std::int64_t step = 0;             // that it has reached
  std::int64_t ranks = 1;            // of the group
  bool shrink_only = false;          // nobody may join this time
  std::int64_t commit_failures = 0;  // attempts in a row that failed
  std::string settings = {};         // that all members must have alike; empty: a program of torchft's, which does not tell
  std::string message = {};          // all that it said, for the others: a QuorumMember of torchft.proto
};

// What people call the group: "replica-1" of "replica-1:5dd66c4e921d4c". What follows the colon is new at each start.
std::string name_of(const std::string& replica_id);

// "replica-0, replica-1"
std::string names_of(const std::vector<Member>& members);

// Throws Error if there is no such member: the lighthouse would have answered somebody else.
std::size_t place_of(const std::vector<Member>& members, const std::string& replica_id);

// The members are in the order of their replica_id, as in a quorum.
bool contains(const std::vector<Member>& members, const std::string& replica_id);

struct Quorum {
  std::int64_t id = 0;
  std::vector<Member> members = {};  // in the order of their replica_id
  std::chrono::system_clock::time_point created = {};
};

struct QuorumPolicy {
  std::size_t min_replicas = 1;
  std::chrono::milliseconds join_timeout = std::chrono::seconds(60);  // how long to wait for groups that live but do not ask yet
  std::chrono::milliseconds heartbeat_timeout = std::chrono::seconds(5);  // after which a silent group is taken for dead
};

struct Attendance {
  struct Asking {
    Member member;
    Clock::time_point since;
  };
  std::map<std::string, Asking> asking = {};                 // by replica_id, as below
  std::map<std::string, Clock::time_point> heartbeats = {};  // the last one of each
  std::optional<Quorum> previous = {};
};

// Who is in the next quorum; nobody yet: `reason` says what is missing.
struct Verdict {
  std::vector<Member> members = {};
  std::string reason = {};
};
Verdict decide_quorum(const Attendance& attendance, const QuorumPolicy& policy, Clock::time_point now);

// Whether these members have to build their process groups again. They do whenever the id of a quorum changes.
bool needs_new_id(const std::optional<Quorum>& previous, const std::vector<Member>& members);

}  // namespace rhea::ft
