// rhea-lighthouse: what `rhea lighthouse` starts (cli/lighthouse.cpp has its usage).
#include "cli/commands.h"
#include "rhea/core/error.h"
#include "rhea/core/host_port.h"
#include "rhea/core/log.h"
#include "rhea/core/secrets.h"
#include "rhea/core/stop_signal.h"
#include "rhea/ft/lighthouse/job_token.h"
#include "rhea/ft/lighthouse/lighthouse.h"
#include "rhea/ft/wire/lighthouse_server.h"

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>

namespace rhea::cli {
namespace {

struct Options {
  ft::QuorumPolicy policy;
  std::chrono::milliseconds tick;
  std::string host;  // "[::]" for IPv6
  int port;
  int status_port;
};

std::chrono::milliseconds take_milliseconds(Arguments& arguments, std::string_view name, const char* otherwise) {
  constexpr std::int64_t kWeek = std::int64_t{7} * 24 * 3600 * 1000;
  return std::chrono::milliseconds(parse_integer(name, take_option(arguments, name, otherwise), 1, kWeek));
}

Options parse(Arguments arguments) {
  constexpr std::string_view kHelp = "usage: rhea lighthouse --min_replicas N [options] (rhea lighthouse --help lists them)";
  constexpr int kMostReplicas = 1 << 20, kLastPort = 65535;
  Options options{};
  const std::string replicas = take_option(arguments, "--min_replicas"),
                    bind = take_option(arguments, "--bind", "localhost:29510");
  if (replicas.empty()) {
    fail_usage("--min_replicas is missing: how many replica groups must be ready before a step begins? {}", kHelp);
  }
  options.policy = {
      .min_replicas = static_cast<std::size_t>(parse_integer("--min_replicas", replicas, 1, kMostReplicas)),
      .join_timeout = take_milliseconds(arguments, "--join_timeout_ms", "60000"),
      .heartbeat_timeout = take_milliseconds(arguments, "--heartbeat_timeout_ms", "5000"),
  };
  options.tick = take_milliseconds(arguments, "--quorum_tick_ms", "100");
  const auto colon = bind.rfind(':');
  if (colon == std::string::npos || colon == 0) {
    fail_usage("--bind: expected HOST:PORT, such as [::]:29510, got \"{}\"", bind);
  }
  options.host = bind.substr(0, colon);
  options.port = static_cast<int>(parse_integer("--bind: the port", bind.substr(colon + 1), 0, kLastPort));
  const std::string next = std::to_string(options.port == 0 || options.port == kLastPort ? 0 : options.port + 1);
  options.status_port =
      static_cast<int>(parse_integer("--status_port", take_option(arguments, "--status_port", next), 0, kLastPort));
  if (!arguments.empty()) {
    fail_usage("\"{}\" is not an option; {}", arguments.front(), kHelp);
  }
  return options;
}

void serve(const Options& options) {
  hold_stop_signals();  // on all threads to come
  std::signal(SIGPIPE, SIG_IGN);
  setenv("GRPC_VERBOSITY", "NONE", /*overwrite=*/0);  // what goes wrong is said below
  if (ft::job_token().empty() && !is_loopback_host(options.host)) {
    setenv(ft::kJobTokenVariable, generate_secret().c_str(), /*overwrite=*/1);
    log_info("the replicas, the status page and a restart of the lighthouse need {}={}", ft::kJobTokenVariable, ft::job_token());
  }
  ft::Lighthouse lighthouse(options.policy, options.tick);
  if (options.port == 0) {
    lighthouse.assume_new_job();
  }
  const std::string address = fmt::format("{}:{}", options.host, options.port);
  const ft::LighthouseServer server(lighthouse, address);
  const ft::StatusServer status(lighthouse, parse_host_port(address)->host, options.status_port);
  log_info("listening at {}:{}; status page: http://{}:{}/", options.host, server.port(), options.host, status.port());
  wait_for_stop_signal();
  log_info("ended as asked");
}

}  // namespace
}  // namespace rhea::cli

int main(int argc, char** argv) {
  const int status = rhea::cli::report_errors([&] {
    rhea::cli::serve(rhea::cli::parse({argv + 1, argv + argc}));
    return rhea::kExitDone;
  });
  std::fflush(stdout);
  std::_Exit(status);
}
