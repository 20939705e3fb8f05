#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/ft/lighthouse/activity.h"
#include "rhea/ft/wire/channel.h"
#include "rhea/ft/wire/messages.h"
#include "rhea/ft/wire/module/module.h"
#include "torchft.grpc.pb.h"

#include <grpcpp/grpcpp.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <thread>

namespace rhea::ft {
namespace {

using std::chrono::milliseconds, std::chrono::system_clock;

constexpr milliseconds kHeartbeat{100};
constexpr milliseconds kReconnectAfter{3000};  // of silence: TCP's own retries soon come minutes apart

// Without one, nothing.
void add_token(grpc::ClientContext& context) {
  if (const std::string token = job_token(); !token.empty()) {
    context.AddMetadata(kTokenKey, token);
  }
}

void add_activity(const ActivityReport& activity, torchft::LighthouseHeartbeatRequest& request) {
  request.set_timeout_ms(activity.timeout.count());
  request.set_waiting_ms(activity.waiting.count());
  request.set_busy_ms(activity.busy.count());
  request.set_is_paused(activity.is_paused);
}

class Client final : public LighthouseClient {
 public:
  explicit Client(const std::string& address) : address_(address), stub_(torchft::LighthouseService::NewStub(connect(address))) {}

  std::optional<Quorum> ask(const Member& member, const std::function<bool()>& gives_up) override {
    if (!heart_.joinable()) {
      heart_ = std::jthread([this, replica_id = member.replica_id](const std::stop_token& stop) { beat(stop, replica_id); });
    }
    torchft::LighthouseQuorumRequest request;
    write(member, *request.mutable_requester());
    request.set_outlives_lighthouse(true);
    request.set_job(job_);
    while (!gives_up()) {
      torchft::LighthouseQuorumResponse response;
      if (call(request, response, gives_up)) {
        note_quorum(response.quorum().quorum_id());
        return to_quorum(response.quorum());
      }
      std::this_thread::sleep_for(milliseconds(20));  // the lighthouse has ended; another one may come
    }
    return std::nullopt;
  }

  void set_committed_step(std::int64_t step) override {
    const std::lock_guard lock(mutex_);
    step_ = step;
  }

  bool must_ask_again(std::int64_t quorum_id) override {
    const std::lock_guard lock(mutex_);
    return !told_ || told_->somebody_waits() || (told_->quorum_id() != quorum_id && told_->quorum_id() != 0);
  }

  bool is_connected() override {
    const std::lock_guard lock(mutex_);
    return is_connected_;
  }

  void set_unreachable(const std::vector<std::string>& replica_ids) override {
    const std::lock_guard lock(mutex_);
    unreachable_ = replica_ids;
  }

  void report(const Activity& activity) override { activity_ = &activity; }

  bool has_left_behind(const std::vector<Member>& members) override {
    const std::lock_guard lock(mutex_);
    return told_ && std::ranges::any_of(told_->left_behind(), [&](const std::string& id) { return contains(members, id); });
  }

  void set_job(std::uint64_t job) override { job_ = job; }

  std::int64_t missed_end() override {
    const std::lock_guard lock(mutex_);
    return missed_end_;
  }

  void finish(const Member& member, std::uint64_t job) override {
    torchft::LighthouseHeartbeatRequest request;
    request.set_replica_id(member.replica_id);
    request.set_step(member.step);
    request.set_finished_job(job);
    grpc::ClientContext context;
    add_token(context);
    context.set_wait_for_ready(true);
    context.set_deadline(system_clock::now() + kReconnectAfter);
    torchft::LighthouseHeartbeatResponse response;
    if (!current_stub()->Heartbeat(&context, request, &response).ok()) {
      log_warning("the lighthouse does not answer, so it cannot tell a late replica that the job has finished");
    }
  }

 private:
  using Stub = std::shared_ptr<torchft::LighthouseService::Stub>;

  Stub current_stub() {
    const std::lock_guard lock(mutex_);
    return stub_;
  }

  // What earlier heartbeats have heard is out of date.
  void note_quorum(std::int64_t id) {
    const std::lock_guard lock(mutex_);
    ++answers_;
    missed_end_ = 0;
    if (told_) {
      told_->set_quorum_id(id);
      told_->set_somebody_waits(false);
      told_->clear_left_behind();
    }
  }

  // False: it failed, or was given up.
  bool call(torchft::LighthouseQuorumRequest request, torchft::LighthouseQuorumResponse& response,
            const std::function<bool()>& gives_up) {
    grpc::ClientContext context;
    add_token(context);
    context.set_wait_for_ready(true);
    grpc::CompletionQueue queue;
    grpc::Status status;
    const Stub stub = current_stub();
    {
      const std::lock_guard lock(mutex_);
      request.mutable_unreachable()->Assign(unreachable_.begin(), unreachable_.end());
    }
    const auto reader = stub->AsyncQuorum(&context, request, &queue);
    reader->Finish(&response, &status, nullptr);
    void* tag = nullptr;
    bool ok = false;
    while (queue.AsyncNext(&tag, &ok, system_clock::now() + milliseconds(20)) == grpc::CompletionQueue::TIMEOUT) {
      if (gives_up() || current_stub() != stub) {
        context.TryCancel();
      }
    }
    if (status.error_code() == grpc::StatusCode::PERMISSION_DENIED) {
      fail_usage("the lighthouse rejects this replica group: RHEA_JOB_TOKEN must be the same for the entire job");
    }
    return ok && status.ok();
  }

  void beat(const std::stop_token& stop, const std::string& replica_id) {
    torchft::LighthouseHeartbeatRequest request;
    request.set_replica_id(replica_id);
    Clock::time_point last_contact = Clock::now();
    std::unique_lock lock(mutex_);
    while (!changed_.wait_for(lock, stop, kHeartbeat, [&stop] { return stop.stop_requested(); })) {
      request.set_step(step_);
      if (activity_ != nullptr) {
        add_activity(activity_->report(), request);
      }
      request.mutable_unreachable()->Assign(unreachable_.begin(), unreachable_.end());
      const std::int64_t answers = answers_;
      lock.unlock();
      grpc::ClientContext context;
      add_token(context);
      context.set_deadline(system_clock::now() + std::chrono::seconds(1));
      torchft::LighthouseHeartbeatResponse response;
      const bool arrived = stub_->Heartbeat(&context, request, &response).ok();  // when it fails, the next one may not
      if (response.must_end() && !stop_requested()) {
        log_warning("stopping, as somebody has asked for on the lighthouse's status page");
        kill(getpid(), SIGTERM);
      }
      lock.lock();
      is_connected_ = arrived;
      if (arrived) {
        last_contact = Clock::now();
      } else if (Clock::now() - last_contact > kReconnectAfter) {
        stub_ = torchft::LighthouseService::NewStub(connect(address_));
        last_contact = Clock::now();
      }
      if (arrived && answers == answers_) {
        told_ = response.has_quorum_id() ? std::optional(response) : std::nullopt;
        missed_end_ = std::max(missed_end_, response.missed_end());
      }
    }
  }

  std::string address_;
  Stub stub_;  // only beat() replaces it
  std::vector<std::string> unreachable_;
  const Activity* activity_ = nullptr;
  std::uint64_t job_ = 0;
  std::int64_t missed_end_ = 0;
  std::int64_t answers_ = 0;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool is_connected_ = false;
  std::int64_t step_ = 0;
  std::optional<torchft::LighthouseHeartbeatResponse> told_;  // by a lighthouse that does; stays when it is away
  std::jthread heart_;                                        // last, so that it is joined first
};

}  // namespace

LighthouseClient* new_lighthouse_client(const std::string& address) {
  return new Client(address);
}

}  // namespace rhea::ft
