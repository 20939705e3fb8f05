#include "rhea/core/process/process_age.h"

#include <unistd.h>

#include <ctime>
#include <fstream>
#include <sstream>
#include <string>

namespace rhea {

std::chrono::duration<double> process_age() {
  constexpr int kFieldsBeforeStart = 19;  // in /proc/PID/stat, after the program's name
  std::string line;
  std::getline(std::ifstream("/proc/self/stat"), line);
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  for (int i = 0; i < kFieldsBeforeStart; ++i) {
    fields >> line;
  }
  double ticks = 0;
  timespec now = {};
  if (!(fields >> ticks) || clock_gettime(CLOCK_BOOTTIME, &now) != 0) {
    return {};
  }
  const std::chrono::duration<double> start(ticks / static_cast<double>(sysconf(_SC_CLK_TCK)));
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec) - start;
}

}  // namespace rhea
