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

// The signal still ends the program, so that a core dump shows the write.
void on_segmentation_fault(int number, siginfo_t* cause, void* /*context*/) {
  constexpr std::string_view kMessage =
      "\nERROR the program accessed protected memory. If the recipe writes to weights: under an adapter, those of the base "
      "model are read-only. Write only to trained_parameters(), or use adapter.kind=none\n";
  if (cause->si_code == SEGV_ACCERR) {
    [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, kMessage.data(), kMessage.size());
  }
  std::signal(number, SIG_DFL);
  std::raise(number);
}

void handle_unless_handled(int number, void (*handler)(int, siginfo_t*, void*)) {
  struct sigaction action{};
  if (sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) {
    return;
  }
  action.sa_sigaction = handler;
  action.sa_flags = SA_SIGINFO;
  sigaction(number, &action, nullptr);
}

}  // namespace

void explain_bus_errors() {
  handle_unless_handled(SIGBUS, on_bus_error);
  handle_unless_handled(SIGSEGV, on_segmentation_fault);
}

}  // namespace rhea
