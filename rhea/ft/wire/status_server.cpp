#include "rhea/core/error.h"
#include "rhea/core/host_port.h"
#include "rhea/core/secrets.h"
#include "rhea/ft/lighthouse/job_token.h"
#include "rhea/ft/lighthouse/status_page.h"
#include "rhea/ft/wire/channel.h"
#include "rhea/ft/wire/http_server.h"
#include "rhea/ft/wire/lighthouse_server.h"
#include "torchft.grpc.pb.h"

#include <algorithm>
#include <chrono>
#include <thread>

namespace rhea::ft {
namespace {

const LighthouseStatus::Group* find_group(const LighthouseStatus& status, const std::string& replica_id) {
  const auto found = std::ranges::find(status.groups, replica_id, &LighthouseStatus::Group::replica_id);
  return found == status.groups.end() ? nullptr : &*found;
}

// Groups of torchft's do not read the answers to their heartbeats, but their managers can be told.
void end_torchft_group(const std::string& manager) {
  torchft::KillRequest request;
  request.set_msg("ended from the lighthouse's status page");
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(1));
  torchft::KillResponse response;
  torchft::ManagerService::NewStub(connect(manager))->Kill(&context, request, &response);  // it ends before it can answer
}

// Other sites that a browser shows must not end groups for its user.
bool comes_from_page(const httplib::Request& request) {
  const std::string origin = request.get_header_value("Origin");
  return origin.empty() || without_scheme(origin) == request.get_header_value("Host");
}

// A browser asks for the token as the password of the user "rhea". Prometheus can send it as a bearer token.
httplib::Server::HandlerResponse demand_token(const httplib::Request& request, httplib::Response& response) {
  const std::string token = job_token();
  const std::string given = request.get_header_value("Authorization");
  if (token.empty() || equals_secret(given, "Bearer " + token) ||
      equals_secret(given, httplib::make_basic_authentication_header("rhea", token).second)) {
    return httplib::Server::HandlerResponse::Unhandled;
  }
  response.status = 401;
  response.set_header("WWW-Authenticate", "Basic realm=\"rhea\"");
  response.set_content("Log in as rhea, with the job's RHEA_JOB_TOKEN as the password.\n", "text/plain");
  return httplib::Server::HandlerResponse::Handled;
}

void end_group(Lighthouse& lighthouse, const httplib::Request& request, httplib::Response& response) {
  const std::string replica_id = request.get_param_value("group");
  if (!comes_from_page(request)) {
    response.status = 403;
    response.set_content("Only the status page itself can end a group.\n", "text/plain");
    return;
  }
  if (!lighthouse.end(replica_id)) {
    response.status = 404;
    response.set_content("There is no such group any more.\n", "text/plain");
    return;
  }
  constexpr std::chrono::milliseconds kToEnd{300};
  std::this_thread::sleep_for(kToEnd);
  if (const LighthouseStatus status = lighthouse.status(); const auto* group = find_group(status, replica_id)) {
    end_torchft_group(group->address);
    std::this_thread::sleep_for(kToEnd);
  }
  if (find_group(lighthouse.status(), replica_id) != nullptr) {
    response.status = 202;
    response.set_content("The group has not ended yet. One of Rhea's first finishes its step and saves.\n", "text/plain");
    return;
  }
  response.set_redirect("/", 303);
}

}  // namespace

StatusServer::StatusServer(Lighthouse& lighthouse, const std::string& host, int port) : server_(std::make_unique<HttpServer>(2)) {
  server_->routes().set_pre_routing_handler(demand_token);
  const auto serve = [&](const char* path, std::string (*text)(const LighthouseStatus&), const char* type) {
    server_->routes().Get(path, [&lighthouse, text, type](const httplib::Request& /*request*/, httplib::Response& response) {
      response.set_content(text(lighthouse.status()), type);
    });
  };
  serve("/", to_html, "text/html");
  serve("/status.json", to_json, "application/json");
  serve("/metrics", to_metrics, "text/plain; version=0.0.4");
  server_->routes().Get("/end", [](const httplib::Request& request, httplib::Response& response) {
    response.set_content(confirmation_page(request.get_param_value("group")), "text/html");
  });
  server_->routes().Post("/end", [&lighthouse](const httplib::Request& request, httplib::Response& response) {
    end_group(lighthouse, request, response);
  });
  if (!server_->start(host, port)) {
    fail_usage("cannot serve the status page at {}:{}: the port is taken; choose another --status_port", host, port);
  }
}

StatusServer::~StatusServer() = default;

int StatusServer::port() const {
  return server_->port();
}

}  // namespace rhea::ft
