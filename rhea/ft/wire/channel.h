// Connections of gRPC to other processes of the job.
#pragma once

#include "rhea/core/host_port.h"
#include "rhea/ft/lighthouse/job_token.h"

#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>

namespace rhea::ft {

// `address`: "http://host:port".
inline std::shared_ptr<grpc::Channel> connect(const std::string& address) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);          // no proxy leads there, whatever the environment says
  arguments.SetMaxReceiveMessageSize(-1);                   // a quorum of thousands
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // a new channel is a new connection
  // A lighthouse that was away is found again soon.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 50);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 50);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  return grpc::CreateCustomChannel(std::string(without_scheme(address)), grpc::InsecureChannelCredentials(), arguments);
}

inline constexpr const char* kTokenKey = "rhea-job-token";

}  // namespace rhea::ft
