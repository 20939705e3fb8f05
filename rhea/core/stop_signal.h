// SIGINT, SIGTERM, SIGHUP and SIGUSR1 as requests: the first one asks the program to finish its step, save and exit; a second one
// ends it at once. SIGUSR1 is a scheduler's warning: neither it nor a SIGTERM that follows it counts as a second request.
//
// One Ctrl-C may arrive twice: the terminal signals every process of its group, and a launcher in that group (rhea run --nproc,
// torchrun, timeout) passes it on. So signals within a second of the first count as one request.
#pragma once

#include "rhea/core/error.h"

namespace rhea {

// From now on the first request only sets a flag; the next one ends the process with status 128 + the signal's number. SIGHUP
// stays ignored where it is (nohup). Includes survive_broken_connections().
void install_stop_signals();

// From now on writing to a connection whose other end is gone fails with EPIPE instead of ending the process (SIGPIPE). When
// nobody reads the program's own output any more (`rhea run ... 2>&1 | head`), that is a request to stop; without a handler for
// SIGTERM the program ends. Keeps a handler that the program has installed.
void survive_broken_connections();

// Whether the first request has come. From any thread.
bool stop_requested();

// Ends the program although nothing failed (exit 0): it was asked to stop, or there is nothing left to do.
class Stopped : public Error {
 public:
  explicit Stopped(const std::string& message) : Error(message, kExitDone) {}
};

// Ends a command whose work is done already. Any other Stopped leaves it unfinished.
class NothingToDo : public Stopped {
 public:
  using Stopped::Stopped;
};

// Throws Stopped after the first request. For long work that has nothing to save.
void throw_if_stop_requested();

// For launchers. One holds the signals back before it starts a program that calls install_stop_signals(), so that a signal does
// not end the program while it loads.
void hold_stop_signals();
void release_stop_signals();
// Returns when one comes that is held back. For servers, which have nothing to finish.
void wait_for_stop_signal();
// Restores the default handlers, for a program that does not call install_stop_signals().
void reset_stop_signals();
// Replaces install_stop_signals(): requests are counted, and none ends the launcher.
void count_stop_requests();
struct StopRequests {
  int count = 0;
  int signal = 0;  // the last one
};
StopRequests stop_requests();
// Passes the launcher's n-th request on to a process, which counts it once even if the same signal also reached it directly.
void send_stop_request(int process, const StopRequests& requests);

}  // namespace rhea
