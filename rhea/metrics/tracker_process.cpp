#include "rhea/metrics/tracker_process.h"

#include "rhea/config/shipped_files.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/process/spawn.h"

#include <fmt/ranges.h>

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <thread>

namespace rhea {
namespace {

// The folder with the package, and a Python for it. In a wheel, the launcher names the Python.
struct PackageLocation {
  std::string folder;
  std::string python = "python3";
};

PackageLocation locate_package() {
  PackageLocation location;
  for (const std::filesystem::path& shared : share_folders()) {
    if (shared.is_absolute() && std::filesystem::exists(shared / "packaging/rhea_llm/trackers")) {
      location.folder = shared / "packaging";
    }
    if (shared.is_absolute() && shared.string().ends_with("/rhea_llm/native/share/rhea")) {
      location.folder = (shared / "../../../..").lexically_normal();
    }
    if (shared.is_absolute() && std::filesystem::exists(shared / ".venv/bin/python")) {
      location.python = shared / ".venv/bin/python";
    }
  }
  if (const char* named = std::getenv("RHEA_TRACKER_PYTHON"); named != nullptr && *named != '\0') {
    location.python = named;
  }
  return location;
}

// Returns the first line that the other end writes.
std::string read_answer(const Descriptor& socket) {
  std::string answer;
  for (char c = 0; read(socket.get(), &c, 1) == 1 && c != '\n';) {
    answer += c;
  }
  return answer;
}

}  // namespace

std::vector<std::string> tracker_command(const std::set<std::string>& text_keys, const std::vector<std::string>& arguments) {
  // The working directory leaves sys.path, since a folder wandb/ would pass for the client. Only rhea_llm is imported from its
  // folder: after pip install --target, that has other versions of the client's dependencies.
  constexpr const char* kScript =
      "import sys; folder = sys.argv.pop(1); path = list(filter(None, sys.path)); "
      "sys.path[:] = filter(None, [folder, *path]); import rhea_llm; sys.path[:] = path; "
      "from rhea_llm.trackers.command import main; main()";
  const PackageLocation location = locate_package();
  std::vector<std::string> command = {"/bin/sh", "-c",           R"(trap '' USR1; exec "$0" "$@")", location.python, "-c",
                                      kScript,   location.folder};
  command.push_back(fmt::format("{}", fmt::join(text_keys, ",")));
  command.insert(command.end(), arguments.begin(), arguments.end());
  return command;
}

TrackerProcess::TrackerProcess(const std::filesystem::path& run, const std::vector<std::string>& trackers,
                               const std::set<std::string>& text_keys) {
  std::array<int, 2> ends = {};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    fail("cannot open a socket for the experiment trackers");
  }
  lifeline_ = Descriptor(ends[0]);
  std::vector<std::string> arguments = {"--follow", std::filesystem::absolute(run)};
  arguments.insert(arguments.end(), trackers.begin(), trackers.end());
  // In a group of its own, so that Ctrl-C does not end it before the last step is sent.
  process_ =
      spawn_process(tracker_command(text_keys, arguments), Descriptor(ends[1]), Descriptor(dup(STDERR_FILENO)), /*group=*/0);
  if (const std::string answer = read_answer(lifeline_); answer != "ready") {
    waitpid(process_, nullptr, 0);
    constexpr const char* kNoAnswer = "experiment trackers need Python 3.11+ with the package rhea_llm: set RHEA_TRACKER_PYTHON";
    fail_usage("{}", answer.empty() ? kNoAnswer : answer);
  }
}

TrackerProcess::~TrackerProcess() {
  constexpr double kMostSeconds = 70;  // the process gives up after 60
  std::string_view outcome = is_stopped_ ? "stopped\n" : "finished\n";
  if (std::uncaught_exceptions() > 0 && !is_stopped_) {
    outcome = "failed\n";
  }
  send(lifeline_.get(), outcome.data(), outcome.size(), MSG_NOSIGNAL);
  const double deadline = monotonic_seconds() + kMostSeconds;
  while (waitpid(process_, nullptr, WNOHANG) == 0) {
    if (monotonic_seconds() > deadline) {
      kill(-process_, SIGKILL);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

}  // namespace rhea
