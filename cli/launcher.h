// Runs several ranks of one program on this machine, for `rhea run --nproc N`.
//
// The first rank that fails ends the job and is named, not one that ended because it lost another. The others get SIGTERM, and
// SIGKILL after ten seconds or once they have stopped writing (a checkpoint). Signals that request a stop are passed on. When the
// launcher itself is killed, the kernel ends its ranks.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace rhea::cli {

struct LaunchOptions {
  std::filesystem::path program;
  std::vector<std::string> arguments;
  int ranks = 1;
  int shown_rank = 0;  // whose output is shown; -1: all. Of the others, only the end of the first failed one's is shown
  bool program_takes_stop_signals = false;  // it calls install_stop_signals(), and signals are held back until then
};

// Returns 0 when all ranks have ended with 0, else the status of the first that failed.
int launch(const LaunchOptions& options);

}  // namespace rhea::cli
