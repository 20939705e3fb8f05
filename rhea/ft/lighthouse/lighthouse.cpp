#include "rhea/ft/lighthouse/lighthouse.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"

#include <algorithm>
#include <utility>

namespace rhea::ft {
namespace {

// A quorum's id names the place where its members meet. After a restart of the lighthouse, ids must not come again: members
// would find the addresses of long ago.
std::int64_t first_id() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::seconds>(now).count() << 16;
}

}  // namespace

Lighthouse::Lighthouse(const QuorumPolicy& policy, std::chrono::milliseconds tick)
    : policy_(policy), last_id_(first_id()), watch_([this](const std::string& replica_id) {
        lose(replica_id);
        decide();
      }) {
  thread_ = std::jthread([this, tick](const std::stop_token& stop) { run(stop, tick); });
}

std::uint64_t Lighthouse::ask(Member member, Answer answer, std::uint64_t job) {
  watch_.watch(member.replica_id, member.address);
  std::uint64_t number = 0;
  {
    const std::lock_guard lock(mutex_);
    const auto now = Clock::now();
    number = ++last_request_;
    ended_.erase(member.replica_id);
    stragglers_.readmit(member.replica_id);
    finished_.set_job(member.replica_id, job);
    attendance_.heartbeats[member.replica_id] = now;
    attendance_.asking[member.replica_id] = {.member = member, .since = now};
    known_[member.replica_id] = member;
    requests_.push_back({.number = number, .member = std::move(member), .answer = std::move(answer)});
  }
  decide();
  return number;
}

bool Lighthouse::withdraw(std::uint64_t request) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(requests_, request, &Request::number);
  if (found == requests_.end()) {
    return false;
  }
  const std::string replica_id = found->member.replica_id;
  requests_.erase(found);
  // Else the next quorum would wait for somebody who is not there.
  if (std::ranges::none_of(requests_, [&](const Request& other) { return other.member.replica_id == replica_id; })) {
    attendance_.asking.erase(replica_id);
  }
  return true;
}

HeartbeatAnswer Lighthouse::heartbeat(const std::string& replica_id, std::int64_t step, const ActivityReport& activity) {
  const std::lock_guard lock(mutex_);
  stragglers_.report(replica_id, activity, Clock::now());
  if (!ended_.contains(replica_id) && !stragglers_.left_behind().contains(replica_id)) {
    attendance_.heartbeats[replica_id] = Clock::now();
    if (step > 0) {  // it may have asked only an earlier lighthouse
      known_.try_emplace(replica_id, Member{.replica_id = replica_id});
    }
  }
  if (const auto known = known_.find(replica_id); known != known_.end()) {
    known->second.step = std::max(known->second.step, step);
  }
  const auto& previous = attendance_.previous;
  const auto waits_to_join = [&](const Request& request) {
    const std::string& id = request.member.replica_id;
    return !previous ||
           (!contains(previous->members, id) && attendance_.heartbeats.contains(id) && !links_.is_locked_out(id, attendance_));
  };
  return {.quorum_id = previous ? previous->id : 0,
          .somebody_waits = std::ranges::any_of(requests_, waits_to_join),
          .must_end = to_end_.contains(replica_id),
          .left_behind = stragglers_.left_behind(),
          .missed_end = missed_end(replica_id)};
}

std::int64_t Lighthouse::missed_end(const std::string& replica_id) const {
  const auto asking = attendance_.asking.find(replica_id);
  if (asking == attendance_.asking.end()) {
    return 0;
  }
  return finished_.missed_end(asking->second.member, known_, Clock::now() - asking->second.since >= policy_.join_timeout);
}

void Lighthouse::finish(const std::string& replica_id, std::int64_t step, std::uint64_t job) {
  const std::scoped_lock lock(mutex_);
  std::set<std::string> running = stragglers_.left_behind();
  for (const auto& [id, last] : attendance_.heartbeats) {
    running.insert(id);
  }
  finished_.finish(job, {.replica_id = replica_id, .step = step}, std::move(running));
  note(fmt::format("{} has finished at step {}", name_of(replica_id), step));
}

void Lighthouse::assume_new_job() {
  const std::lock_guard lock(mutex_);
  listens_until_ = Clock::now();
}

void Lighthouse::expect_running_replicas() {
  const std::scoped_lock lock(mutex_);
  expects_running_replicas_ = true;
}

void Lighthouse::set_unreachable(const std::string& replica_id, std::set<std::string> others) {
  const std::lock_guard lock(mutex_);
  links_.set(replica_id, std::move(others));
}

bool Lighthouse::end(const std::string& replica_id) {
  const std::lock_guard lock(mutex_);
  if (!attendance_.heartbeats.contains(replica_id)) {
    return false;
  }
  to_end_.insert(replica_id);
  note(fmt::format("{} is asked to end", name_of(replica_id)));
  return true;
}

// Time alone can complete a quorum: a silent group counts no longer, or the others have waited long enough.
void Lighthouse::run(const std::stop_token& stop, std::chrono::milliseconds tick) {
  std::unique_lock lock(mutex_);
  while (!ends_soon_.wait_for(lock, stop, tick, [&stop] { return stop.stop_requested(); })) {
    leave_stragglers_behind(Clock::now());
    finished_.keep_only_live(attendance_);
    lock.unlock();
    decide();
    lock.lock();
  }
}

void Lighthouse::lose(const std::string& replica_id) {
  const std::lock_guard lock(mutex_);
  if (attendance_.heartbeats.erase(replica_id) > 0) {
    attendance_.asking.erase(replica_id);
    known_.erase(replica_id);
    ended_[replica_id] = Clock::now();
    ++losses_;
    note(fmt::format("{} ended", name_of(replica_id)));
  }
}

// Of groups that ended long ago, nothing is kept.
void Lighthouse::forget_silent(Clock::time_point now) {
  std::erase_if(to_end_, [&](const std::string& replica_id) { return !attendance_.heartbeats.contains(replica_id); });
  std::erase_if(ended_, [&](const auto& ended) { return now - ended.second > policy_.heartbeat_timeout; });
  for (auto heartbeat = attendance_.heartbeats.begin(); heartbeat != attendance_.heartbeats.end();) {
    if (now - heartbeat->second < policy_.heartbeat_timeout) {
      ++heartbeat;
      continue;
    }
    if (known_.erase(heartbeat->first) > 0) {
      ++losses_;
      note(fmt::format("{} has been silent for {:.1f} s", name_of(heartbeat->first),
                       std::chrono::duration<double>(now - heartbeat->second).count()));
    }
    watch_.forget(heartbeat->first);
    heartbeat = attendance_.heartbeats.erase(heartbeat);
  }
}

void Lighthouse::leave_stragglers_behind(Clock::time_point now) {
  stragglers_.forget_silent_since(now - policy_.heartbeat_timeout);
  for (const std::string& replica_id : stragglers_.leave_behind(known_, attendance_, policy_.min_replicas)) {
    attendance_.heartbeats.erase(replica_id);
    known_.erase(replica_id);
    watch_.forget(replica_id);
    ++losses_;
    note(fmt::format("{} keeps the others waiting, and is left behind until it asks again", name_of(replica_id)));
  }
}

void Lighthouse::decide() {
  std::vector<Request> answered;
  Quorum quorum;
  {
    const std::lock_guard lock(mutex_);
    answered = take_answered();
    if (answered.empty()) {
      return;
    }
    quorum = *attendance_.previous;
  }
  for (const Request& request : answered) {
    request.answer(quorum);
  }
}

Verdict Lighthouse::find_members(Clock::time_point now) {
  // Rhea's replicas outlive a lighthouse, so a new one must hear of them before it lets a joiner train alone.
  const bool is_rhea_job = expects_running_replicas_ || !requests_.front().member.settings.empty();
  if (!attendance_.previous && now < listens_until_ && is_rhea_job) {
    return {.reason = "the lighthouse has just started, and listens for replica groups that are training"};
  }
  for (auto& [replica_id, asking] : attendance_.asking) {
    if (links_.is_locked_out(replica_id, attendance_)) {
      asking.since = now;  // its wait must not use up the others' join timeout
    }
  }
  Verdict verdict = links_.decide(attendance_, policy_, now);
  if (verdict.members.empty() || !is_rhea_job) {
    return verdict;
  }
  if (finished_.would_repeat(verdict.members)) {
    return {.reason = "their job has finished, and none of the replica groups that finished it has started again"};
  }
  const std::int64_t newest = std::ranges::max(verdict.members, {}, &Member::step).step;
  for (const auto& [replica_id, member] : known_) {
    if (member.step > newest && !attendance_.asking.contains(replica_id)) {
      return {.reason =
                  fmt::format("{} is ahead, at step {}, and busy. End it to go on without it", name_of(replica_id), member.step)};
    }
  }
  return verdict;
}

// The requests that a new quorum answers; none while there is no quorum.
std::vector<Lighthouse::Request> Lighthouse::take_answered() {
  const auto now = Clock::now();
  forget_silent(now);
  links_.keep_only_live(attendance_);
  if (requests_.empty()) {
    reason_.clear();
    return {};
  }
  Verdict verdict = find_members(now);
  reason_ = std::move(verdict.reason);
  if (verdict.members.empty()) {
    return {};
  }
  if (needs_new_id(attendance_.previous, verdict.members)) {
    ++last_id_;
    note(fmt::format("quorum {}: {}", last_id_, names_of(verdict.members)));
  }
  ++quorums_;
  finished_.note_quorum(verdict.members);
  attendance_.previous = {.id = last_id_, .members = std::move(verdict.members), .created = std::chrono::system_clock::now()};
  attendance_.asking.clear();
  const auto left_out = std::stable_partition(requests_.begin(), requests_.end(), [&](const Request& request) {
    return contains(attendance_.previous->members, request.member.replica_id);
  });
  for (auto request = left_out; request != requests_.end(); ++request) {  // they ask for the next one
    attendance_.asking[request->member.replica_id] = {.member = request->member, .since = now};
  }
  std::vector<Request> answered(std::make_move_iterator(requests_.begin()), std::make_move_iterator(left_out));
  requests_.erase(requests_.begin(), left_out);
  return answered;
}

void Lighthouse::note(std::string event) {
  constexpr std::size_t kKept = 100;
  std::ranges::replace(event, '\n', ' ');  // replica groups choose their names
  event = printable(event);
  log_info("{}", event);
  events_.push_front({.time = std::chrono::system_clock::now(), .text = std::move(event)});
  events_.resize(std::min(events_.size(), kKept));
}

LighthouseStatus Lighthouse::status() const {
  const std::lock_guard lock(mutex_);
  const auto now = Clock::now();
  LighthouseStatus status{.quorum_id = attendance_.previous ? attendance_.previous->id : 0,
                          .quorums = quorums_,
                          .losses = losses_,
                          .reason = reason_,
                          .events = {events_.begin(), events_.end()}};
  for (const auto& [replica_id, last] : attendance_.heartbeats) {
    const auto known = known_.find(replica_id);
    const Member member = known != known_.end() ? known->second : Member{.replica_id = replica_id};
    const auto& previous = attendance_.previous;
    status.groups.push_back({.replica_id = replica_id,
                             .address = member.address,
                             .step = member.step,
                             .commit_failures = member.commit_failures,
                             .heartbeat_age = std::chrono::duration<double>(now - last).count(),
                             .is_asking = attendance_.asking.contains(replica_id),
                             .is_in_quorum = previous && contains(previous->members, replica_id)});
  }
  return status;
}

}  // namespace rhea::ft
