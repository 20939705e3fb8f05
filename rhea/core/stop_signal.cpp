#include "rhea/core/stop_signal.h"

#include "rhea/core/error.h"
#include "rhea/core/unfinished_status.h"

#include <poll.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <string_view>

namespace rhea {
namespace {

constexpr int kSignals[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1};
constexpr std::int64_t kOneRequest = 1000;  // milliseconds

// The handlers' state.
std::atomic<int> requests = 0;
std::atomic<int> last_signal = 0;
std::atomic<std::int64_t> first_at = 0;  // of the latest request, milliseconds
std::atomic<bool> output_is_lost = false;
static_assert(std::atomic<int>::is_always_lock_free && std::atomic<std::int64_t>::is_always_lock_free);

std::atomic<bool> exits_as_unfinished = false, job_has_stopped = false;

std::int64_t now() {
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC, &time);
  return std::int64_t{time.tv_sec} * 1000 + time.tv_nsec / 1'000'000;
}

// False for an earlier request that arrives by another way.
bool is_new_request(const siginfo_t& info) {
  if (info.si_code == SI_QUEUE) {  // from our launcher, with the number of its requests
    return info.si_value.sival_int > requests;
  }
  // A scheduler warns with SIGUSR1 and follows up with SIGTERM. The save may use the time until its SIGKILL.
  if (info.si_signo == SIGUSR1 || (info.si_signo == SIGTERM && last_signal == SIGUSR1)) {
    return requests == 0;
  }
  return requests == 0 || now() - first_at > kOneRequest;
}

void count(int number, siginfo_t* info, void* /*context*/) {
  if (is_new_request(*info)) {
    first_at = now();
    last_signal = number;
    ++requests;
  }
}

void on_signal(int number, siginfo_t* info, void* context) {
  const int before = requests;
  count(number, info, context);
  if (before > 0 && requests > before) {
    _exit(128 + number);
  }
  if (before == 0 && info->si_code != SI_QUEUE) {  // a launcher also stops ranks when nobody has pressed Ctrl-C
    constexpr std::string_view kSaid =
        "\n[rhea] saving, then stopping; to stop at once without saving, press Ctrl-C again after a second\n";
    [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, kSaid.data(), kSaid.size());
  }
}

bool nobody_reads_output() {
  pollfd outputs[] = {{.fd = STDOUT_FILENO, .events = 0, .revents = 0}, {.fd = STDERR_FILENO, .events = 0, .revents = 0}};
  return poll(outputs, 2, /*timeout=*/0) > 0 && ((outputs[0].revents | outputs[1].revents) & POLLERR) != 0;
}

// A lost output counts as one request to stop, but not as a second one: Ctrl-C also ends the `tee` of a pipeline. A program that
// does not handle SIGTERM ends here.
void on_broken_pipe(int number) {
  const int error = errno;
  if (requests == 0 && nobody_reads_output() && !output_is_lost.exchange(true)) {
    struct sigaction stop{};
    sigaction(SIGTERM, nullptr, &stop);
    if (stop.sa_handler == SIG_DFL || stop.sa_handler == SIG_IGN) {
      signal(number, SIG_DFL);
      raise(number);
    } else {
      kill(getpid(), SIGTERM);
    }
  }
  errno = error;
}

sigset_t stop_set() {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : kSignals) {
    sigaddset(&set, number);
  }
  return set;
}

void install(void (*handler)(int, siginfo_t*, void*), void (*pipe_handler)(int)) {
  struct sigaction action{};
  action.sa_sigaction = handler;
  action.sa_mask = stop_set();  // one at a time
  action.sa_flags = SA_RESTART | SA_SIGINFO;
  for (const int number : kSignals) {
    struct sigaction before{};
    sigaction(number, nullptr, &before);
    if (number != SIGHUP || before.sa_handler != SIG_IGN) {
      sigaction(number, &action, nullptr);
    }
  }
  signal(SIGPIPE, pipe_handler);
  release_stop_signals();
}

}  // namespace

void install_stop_signals() {
  install(on_signal, on_broken_pipe);
}

void survive_broken_connections() {
  struct sigaction before{};
  sigaction(SIGPIPE, nullptr, &before);
  if (before.sa_handler == SIG_DFL) {
    signal(SIGPIPE, on_broken_pipe);
  }
}

bool stop_requested() {
  return requests > 0;
}

void throw_if_stop_requested() {
  if (stop_requested()) {
    throw Stopped("stopped before the first step, as requested; run the same command to start again");
  }
}

void set_exits_as_unfinished(bool is_unfinished) {
  exits_as_unfinished = is_unfinished;
}

void record_stop_of_job() {
  job_has_stopped = true;
}

int status_without_error() {
  return exits_as_unfinished && (stop_requested() || job_has_stopped) ? kExitUnfinished : kExitDone;
}

void hold_stop_signals() {
  const sigset_t set = stop_set();
  sigprocmask(SIG_BLOCK, &set, nullptr);
}

void wait_for_stop_signal() {
  const sigset_t set = stop_set();
  int number = 0;
  sigwait(&set, &number);
}

void release_stop_signals() {
  const sigset_t set = stop_set();
  sigprocmask(SIG_UNBLOCK, &set, nullptr);
}

void reset_stop_signals() {
  for (const int number : kSignals) {
    struct sigaction action{};
    sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) {
      signal(number, SIG_DFL);
    }
  }
  signal(SIGPIPE, SIG_DFL);
  release_stop_signals();
}

void count_stop_requests() {
  install(count, SIG_IGN);
}

StopRequests stop_requests() {
  return {.count = requests, .signal = last_signal};
}

void send_stop_request(int process, const StopRequests& passed_on) {
  sigqueue(process, passed_on.signal, {.sival_int = passed_on.count});
}

}  // namespace rhea
