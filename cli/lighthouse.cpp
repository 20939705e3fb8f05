#include "cli/commands.h"
#include "cli/installation.h"

namespace rhea::cli {
namespace {

constexpr std::string_view kLighthouseUsage =
    "usage: rhea lighthouse --min_replicas N [options]\n\n"
    "Runs the quorum server for fault-tolerant training, in which replica groups may fail and rejoin. It replaces "
    "torchft_lighthouse\n"
    "and speaks the same protocol; point replica groups to it with TORCHFT_LIGHTHOUSE=http://HOST:29510.\n\n"
    "  rhea lighthouse --min_replicas 2\n\n"
    "  --min_replicas N           replica groups that must be ready before a step begins\n"
    "  --bind ADDRESS             where to listen (default localhost:29510; for groups on other machines [::]:29510)\n"
    "  --status_port PORT         port of the status page, /status.json and /metrics (default: the port after --bind's)\n"
    "  --join_timeout_ms N        how long ready groups wait for other healthy groups (default 60000)\n"
    "  --heartbeat_timeout_ms N   time without a heartbeat until a group counts as failed (default 5000); exits count at once\n"
    "  --quorum_tick_ms N         interval between quorum checks (default 100)\n\n"
    "Replicas and the status page need the secret in RHEA_JOB_TOKEN, which is generated if it is unset and --bind is not "
    "loopback.\n";

int lighthouse(Arguments& arguments) {
  exec_program(sibling_program("lighthouse"), arguments);
}

}  // namespace

constexpr Command kLighthouse = {"lighthouse", "run the quorum server for fault-tolerant training", kLighthouseUsage, lighthouse};

}  // namespace rhea::cli
