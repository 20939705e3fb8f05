#include "rhea/ft/wire/lighthouse_server.h"

#include "rhea/core/error.h"
#include "rhea/ft/lighthouse/lighthouse.h"
#include "rhea/ft/wire/channel.h"
#include "rhea/ft/wire/messages.h"
#include "torchft.grpc.pb.h"

#include <grpcpp/grpcpp.h>

namespace rhea::ft {
namespace {

// A call that lasts until there is a quorum, or the caller hangs up. gRPC owns it until OnDone().
class QuorumCall final : public grpc::ServerUnaryReactor {
 public:
  QuorumCall(Lighthouse& lighthouse, const torchft::LighthouseQuorumRequest& request, torchft::LighthouseQuorumResponse& response)
      : lighthouse_(lighthouse) {
    if (!request.has_requester()) {
      Finish({grpc::StatusCode::INVALID_ARGUMENT, "missing requester"});
      return;
    }
    const auto answer = [this, &response](const Quorum& quorum) {
      write(quorum, *response.mutable_quorum());
      Finish(grpc::Status::OK);
    };
    number_ = lighthouse.ask(to_member(request.requester()), answer, request.job());
  }

  void OnCancel() override {
    if (lighthouse_.withdraw(number_)) {
      Finish(grpc::Status::CANCELLED);
    }
  }
  void OnDone() override { delete this; }

 private:
  Lighthouse& lighthouse_;
  std::uint64_t number_ = 0;
};

}  // namespace

class LighthouseServer::Service final : public torchft::LighthouseService::CallbackService {
 public:
  explicit Service(Lighthouse& lighthouse) : lighthouse_(lighthouse) {}

  grpc::ServerUnaryReactor* Quorum(grpc::CallbackServerContext* context, const torchft::LighthouseQuorumRequest* request,
                                   torchft::LighthouseQuorumResponse* response) override {
    if (!is_allowed(*context)) {
      return refuse(*context);
    }
    lighthouse_.set_unreachable(request->requester().replica_id(),
                                {request->unreachable().begin(), request->unreachable().end()});
    if (request->outlives_lighthouse()) {
      lighthouse_.expect_running_replicas();
    }
    return new QuorumCall(lighthouse_, *request, *response);
  }

  grpc::ServerUnaryReactor* Heartbeat(grpc::CallbackServerContext* context, const torchft::LighthouseHeartbeatRequest* request,
                                      torchft::LighthouseHeartbeatResponse* response) override {
    if (!is_allowed(*context)) {
      return refuse(*context);
    }
    lighthouse_.set_unreachable(request->replica_id(), {request->unreachable().begin(), request->unreachable().end()});
    if (request->finished_job() != 0) {
      lighthouse_.finish(request->replica_id(), request->step(), request->finished_job());
    }
    const ActivityReport activity{.timeout = std::chrono::milliseconds(request->timeout_ms()),
                                  .waiting = std::chrono::milliseconds(request->waiting_ms()),
                                  .busy = std::chrono::milliseconds(request->busy_ms()),
                                  .is_paused = request->is_paused()};
    const HeartbeatAnswer answer = lighthouse_.heartbeat(request->replica_id(), request->step(), activity);
    response->mutable_left_behind()->Assign(answer.left_behind.begin(), answer.left_behind.end());
    response->set_missed_end(answer.missed_end);
    response->set_quorum_id(answer.quorum_id);
    response->set_somebody_waits(answer.somebody_waits);
    response->set_must_end(answer.must_end);
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }

 private:
  // Whoever takes part is asked for its state, and gets that of others.
  bool is_allowed(const grpc::CallbackServerContext& context) const {
    const auto given = context.client_metadata().find(kTokenKey);
    return token_.empty() || (given != context.client_metadata().end() && given->second == token_);
  }

  static grpc::ServerUnaryReactor* refuse(grpc::CallbackServerContext& context) {
    grpc::ServerUnaryReactor* reactor = context.DefaultReactor();
    reactor->Finish({grpc::StatusCode::PERMISSION_DENIED, "the job's token is missing or wrong"});
    return reactor;
  }

  Lighthouse& lighthouse_;
  const std::string token_ = job_token();
};

struct LighthouseServer::Running {
  explicit Running(Lighthouse& lighthouse) : service(lighthouse) {}
  Service service;
  int port = 0;
  std::unique_ptr<grpc::Server> server;
};

LighthouseServer::LighthouseServer(Lighthouse& lighthouse, const std::string& address)
    : running_(std::make_unique<Running>(lighthouse)) {
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials(), &running_->port);
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  // torchft's clients ping every minute while they wait. Unless told otherwise, gRPC hangs up on them after five.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 30'000);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder.RegisterService(&running_->service);
  running_->server = builder.BuildAndStart();
  if (!running_->server || running_->port == 0) {
    fail_usage("cannot listen at {}: is another lighthouse running there? Choose another --bind", address);
  }
}

LighthouseServer::~LighthouseServer() {
  running_->server->Shutdown(std::chrono::system_clock::now());
}

int LighthouseServer::port() const {
  return running_->port;
}

}  // namespace rhea::ft
