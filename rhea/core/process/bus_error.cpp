#include "rhea/core/process/bus_error.h"

#include "rhea/core/error.h"

#include <unistd.h>

#include <csignal>
#include <string_view>

namespace rhea {
namespace {

void on_bus_error(int number, siginfo_t* cause, void* /*context*/) {
  constexpr std::string_view kMessage =
      "\nERROR a file in use, such as the model or the tokens, was truncated or can no longer be read (bus error). Check these "
      "files and their disk, then run the command again\n";
  if (cause->si_code != BUS_ADRERR) {
    std::signal(number, SIG_DFL);
    std::raise(number);
    return;
  }
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, kMessage.data(), kMessage.size());
  _exit(kExitFailed);
}

}  // namespace

void explain_bus_errors() {
  struct sigaction action{};
  if (sigaction(SIGBUS, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) {
    return;
  }
  action.sa_sigaction = on_bus_error;
  action.sa_flags = SA_SIGINFO;
  sigaction(SIGBUS, &action, nullptr);
}

}  // namespace rhea
