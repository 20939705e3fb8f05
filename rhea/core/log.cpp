#include "rhea/core/log.h"

#include "rhea/core/log_interruptions.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <mutex>
#include <string>
#include <vector>

namespace rhea {
namespace {

struct LogState {
  std::mutex mutex;
  int rank = 0;
  std::vector<LogInterruption> interruptions;
  bool colour = wants_colour(STDERR_FILENO);
};

LogState& state() {
  static LogState instance;
  return instance;
}

struct LevelStyle {
  std::string_view name, colour;
};
constexpr LevelStyle kStyles[] = {{"INFO ", ""}, {"WARN ", "\033[33m"}, {"ERROR", "\033[31m"}};  // by LogLevel

}  // namespace

bool wants_colour(int descriptor) {
  const char* terminal = std::getenv("TERM");
  const bool dumb = terminal != nullptr && std::string_view(terminal) == "dumb";
  return isatty(descriptor) != 0 && !dumb && std::getenv("NO_COLOR") == nullptr;
}

void set_log_rank(int rank) {
  const std::lock_guard lock(state().mutex);
  state().rank = rank;
}

int log_rank() {
  const std::lock_guard lock(state().mutex);
  return state().rank;
}

void set_log_interruption(LogInterruption interruption) {
  const std::lock_guard lock(state().mutex);
  state().interruptions = {interruption};
}

void add_log_interruption(LogInterruption interruption) {
  const std::lock_guard lock(state().mutex);
  state().interruptions.push_back(interruption);
}

void remove_log_interruption(const void* context) {
  const std::lock_guard lock(state().mutex);
  std::erase_if(state().interruptions, [context](const LogInterruption& each) { return each.context == context; });
}

void log_line(LogLevel level, std::string_view message) {
  LogState& s = state();
  const std::lock_guard lock(s.mutex);
  if (s.rank != 0 && level == LogLevel::kInfo) {
    return;
  }
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  localtime_r(&now, &local);
  char stamp[32];
  std::strftime(stamp, sizeof stamp, "%Y-%m-%d %H:%M:%S", &local);
  const std::string rank = s.rank == 0 ? "" : fmt::format("rank {}: ", s.rank);
  const LevelStyle& style = kStyles[static_cast<std::size_t>(level)];
  const std::string_view colour = s.colour ? style.colour : "";
  const std::string line =
      fmt::format("{}[rhea] {} {} {}{}{}\n", colour, stamp, style.name, rank, message, colour.empty() ? "" : "\033[0m");
  for (const LogInterruption& interruption : s.interruptions) {
    if (interruption.before != nullptr) {
      interruption.before(interruption.context);
    }
  }
  std::fwrite(line.data(), 1, line.size(), stderr);
  std::fflush(stderr);
  for (const LogInterruption& interruption : s.interruptions) {
    if (interruption.after != nullptr) {
      interruption.after(interruption.context);
    }
  }
}

}  // namespace rhea
