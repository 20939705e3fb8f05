#include "rhea/core/log.h"

#include "rhea/core/log_interruptions.h"
#include "rhea/core/printable.h"
#include "rhea/core/progress_bar.h"

#include <unistd.h>

#include <algorithm>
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
  bool is_terminal = isatty(STDERR_FILENO) != 0;
};

LogState& state() {
  static LogState instance;
  return instance;
}

struct LevelStyle {
  std::string_view name, colour;
};
constexpr LevelStyle kStyles[] = {{"INFO ", ""}, {"WARN ", "\033[33m"}, {"ERROR", "\033[31m"}};  // by LogLevel

std::string wrapped_for(int descriptor, std::string_view text) {
  return isatty(descriptor) != 0 ? wrapped(text, std::min(terminal_width(descriptor), kLineWidth)) : std::string(text);
}

std::string line_head(LogLevel level, bool is_terminal) {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  localtime_r(&now, &local);
  char stamp[32];
  std::strftime(stamp, sizeof stamp, is_terminal ? "%H:%M:%S" : "[rhea] %Y-%m-%d %H:%M:%S", &local);
  if (is_terminal && level == LogLevel::kInfo) {
    return stamp;
  }
  return fmt::format("{} {}", stamp, kStyles[static_cast<std::size_t>(level)].name);
}

}  // namespace

bool wants_colour(int descriptor) {
  const char* terminal = std::getenv("TERM");
  const bool dumb = terminal != nullptr && std::string_view(terminal) == "dumb";
  return isatty(descriptor) != 0 && !dumb && std::getenv("NO_COLOR") == nullptr;
}

void print_wrapped(std::string_view text) {
  const std::string lines = wrapped_for(STDOUT_FILENO, text);
  std::fwrite(lines.data(), 1, lines.size(), stdout);
  std::fflush(stdout);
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
  const std::string rank = s.rank == 0 ? "" : fmt::format("rank {}: ", s.rank);
  const LevelStyle& style = kStyles[static_cast<std::size_t>(level)];
  const std::string_view colour = s.colour ? style.colour : "";
  const std::string text = wrapped_for(STDERR_FILENO, fmt::format("{} {}{}", line_head(level, s.is_terminal), rank, message));
  const std::string line = fmt::format("{}{}{}\n", colour, text, colour.empty() ? "" : "\033[0m");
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
