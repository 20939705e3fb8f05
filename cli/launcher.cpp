#include "cli/launcher.h"

#include "cli/installation.h"
#include "rhea/core/descriptor.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/cpus.h"
#include "rhea/core/process/descriptor_limit.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/socket.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/unfinished_status.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>

namespace rhea::cli {
namespace {

using Clock = std::chrono::steady_clock;

struct Rank {
  int number = 0;
  pid_t process = -1;
  Descriptor output = {};  // an unnamed file with its output, if that is hidden
  bool running = true;
  int status = 0;             // as waitpid() returns it
  std::uint64_t written = 0;  // bytes, when last checked
};

void set_environment(const LaunchOptions& options, int rank, int port) {
  const auto set = [](const char* name, const std::string& value) { setenv(name, value.c_str(), 1); };
  set("RANK", std::to_string(rank));
  set("LOCAL_RANK", std::to_string(rank));
  set("WORLD_SIZE", std::to_string(options.ranks));
  set("LOCAL_WORLD_SIZE", std::to_string(options.ranks));
  set("MASTER_ADDR", "127.0.0.1");
  set("MASTER_PORT", std::to_string(port));
}

// Linux then also takes the rank's memory from its own node. A placement that the user gave OpenMP stays in force.
void bind_to_numa_node(int rank, int ranks) {
  for (const char* name : {"OMP_PLACES", "OMP_PROC_BIND", "GOMP_CPU_AFFINITY"}) {
    if (std::getenv(name) != nullptr) {
      return;
    }
  }
  bind_to_cpus(numa_cpus_of_rank(cpus_by_affinity(), rank, ranks));
}

Descriptor unnamed_file() {
  char name[] = "/tmp/rhea-rank-XXXXXX";
  Descriptor file(mkostemp(name, O_CLOEXEC | O_APPEND));
  if (!file) {
    fail("/tmp: cannot create a file for a rank's output: {}", std::strerror(errno));
  }
  unlink(name);
  return file;
}

[[noreturn]] void become_rank(const LaunchOptions& options, const Rank& rank, int port, pid_t launcher) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != launcher) {
    _exit(kExitFailed);  // it died before the line above
  }
  if (!options.program_takes_stop_signals) {
    reset_stop_signals();
  }
  set_environment(options, rank.number, port);
  bind_to_numa_node(rank.number, options.ranks);
  if (rank.output) {
    dup2(rank.output.get(), STDOUT_FILENO);
    dup2(rank.output.get(), STDERR_FILENO);
  }
  try {
    exec_program(options.program, options.arguments);
  } catch (const Error& error) {
    std::fprintf(stderr, "%s\n", error.what());
  }
  _exit(kExitFailed);
}

void signal_all(const std::vector<Rank>& ranks, int number) {
  for (const Rank& rank : ranks) {
    if (rank.running) {
      kill(rank.process, number);
    }
  }
}

void pass_on(const std::vector<Rank>& ranks, const StopRequests& requests) {
  for (const Rank& rank : ranks) {
    if (rank.running) {
      send_stop_request(rank.process, requests);
    }
  }
}

void show_end_of_output(const Rank& rank) {
  constexpr off_t kShown = 4000;
  const off_t size = rank.output ? lseek(rank.output.get(), 0, SEEK_END) : 0;
  if (size <= 0) {
    return;
  }
  std::string text(static_cast<std::size_t>(std::min(size, kShown)), '\0');
  const ssize_t count = pread(rank.output.get(), text.data(), text.size(), size - static_cast<off_t>(text.size()));
  text.resize(count > 0 ? static_cast<std::size_t>(count) : 0);
  if (size > kShown) {
    text.erase(0, text.find('\n') + 1);
  }
  std::fprintf(stderr, "---- the end of rank %d's output ----\n%s----\n", rank.number, text.c_str());
}

std::string how_it_ended(int status) {
  if (WIFSIGNALED(status)) {
    return fmt::format("was killed by signal {} ({})", WTERMSIG(status), strsignal(WTERMSIG(status)));
  }
  return fmt::format("ended with status {}", WEXITSTATUS(status));
}

int exit_status(int status) {
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

bool is_unfinished(const Rank& rank) {
  return exit_status(rank.status) == kExitUnfinished;
}

// Everything the process has written to files and pipes; 0 if the system does not say.
std::uint64_t written_bytes(pid_t process) {
  std::ifstream io(fmt::format("/proc/{}/io", process));
  std::string name;
  for (std::uint64_t bytes = 0; io >> name >> bytes;) {
    if (name == "wchar:") {
      return bytes;
    }
  }
  return 0;
}

// Whether one of its threads waits for a disk, as in fsync(), which writes bytes that were counted long ago.
bool waits_for_disk(pid_t process) {
  std::error_code error;
  for (const auto& thread : std::filesystem::directory_iterator(fmt::format("/proc/{}/task", process), error)) {
    std::ifstream stat(thread.path() / "stat");
    std::string text;
    std::getline(stat, text);
    if (const std::size_t name_end = text.rfind(')'); name_end != std::string::npos && text.substr(name_end, 3) == ") D") {
      return true;
    }
  }
  return false;
}

// Whether a rank is saving: it has written a lot since the last call, or waits for a disk.
bool is_writing(std::vector<Rank>& ranks) {
  constexpr std::uint64_t kMuch = 1 << 20;
  bool writing = false;
  for (Rank& rank : ranks) {
    if (rank.running) {
      const std::uint64_t written = written_bytes(rank.process);
      writing = written > std::exchange(rank.written, written) + kMuch || waits_for_disk(rank.process) || writing;
    }
  }
  return writing;
}

// Returns the job's exit status.
int report_failure(const Rank& rank) {
  show_end_of_output(rank);
  log_error("rank {} {}; the job ends", rank.number, how_it_ended(rank.status));
  return exit_status(rank.status);
}

int wait_for_all(std::vector<Rank>& ranks) {
  constexpr auto kGrace = std::chrono::seconds(10), kLook = std::chrono::seconds(2);
  int result = kExitDone, passed_on = 0;
  const Rank* victim = nullptr;  // the first rank that ended because another one had
  bool ending = false, killed = false;
  Clock::time_point deadline;
  std::size_t running = ranks.size();
  while (running > 0) {
    if (const StopRequests requests = stop_requests(); requests.count > passed_on) {
      passed_on = requests.count;
      pass_on(ranks, requests);
    }
    int status = 0;
    const pid_t process = waitpid(-1, &status, WNOHANG);
    if (process <= 0) {
      if (ending && !killed && Clock::now() > deadline) {
        killed = !is_writing(ranks);
        deadline = Clock::now() + kLook;
        if (killed) {
          signal_all(ranks, SIGKILL);
        }
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
      continue;
    }
    const auto rank = std::find_if(ranks.begin(), ranks.end(), [process](const Rank& each) { return each.process == process; });
    if (rank == ranks.end()) {
      continue;
    }
    rank->running = false;
    rank->status = status;
    --running;
    if (status == 0 || is_unfinished(*rank)) {
      continue;
    }
    const bool is_cause = exit_status(status) != kExitPeerLost;
    if (is_cause && result == kExitDone) {
      result = report_failure(*rank);
    } else if (!is_cause && victim == nullptr) {
      victim = &*rank;
    }
    if (!ending) {
      ending = true;
      deadline = Clock::now() + kGrace;
      is_writing(ranks);  // starts counting
      // Repeats the latest request, or makes the first: a second one would interrupt a save.
      pass_on(ranks, {.count = std::max(1, passed_on), .signal = SIGTERM});
      signal_all(ranks, SIGCONT);  // one that was stopped could not end
    }
  }
  // The cause may be on another host.
  return result == kExitDone && victim != nullptr ? report_failure(*victim) : result;
}

}  // namespace

int launch(const LaunchOptions& options) {
  reserve_descriptors(options.ranks, /*per_rank=*/1);
  record_launch();
  count_stop_requests();
  hold_stop_signals();  // the ranks inherit this
  const Socket reservation = reserve_port();
  const int port = port_of(reservation);
  const pid_t launcher = getpid();
  std::fflush(stdout);
  std::vector<Rank> ranks;
  for (int number = 0; number < options.ranks; ++number) {
    Rank rank{.number = number};
    if (options.shown_rank >= 0 && number != options.shown_rank) {
      rank.output = unnamed_file();
    }
    rank.process = fork();
    if (rank.process == 0) {
      become_rank(options, rank, port, launcher);
    }
    if (rank.process < 0) {
      const int error = errno;
      signal_all(ranks, SIGKILL);
      fail("cannot start rank {} of {}: {}", number, options.ranks, std::strerror(error));
    }
    ranks.push_back(std::move(rank));
  }
  release_stop_signals();
  const int status = wait_for_all(ranks);
  return status == kExitDone && std::ranges::any_of(ranks, is_unfinished) ? kExitUnfinished : status;
}

}  // namespace rhea::cli
