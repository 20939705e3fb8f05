// Log lines for people, on standard error: "[rhea] 2026-01-31 12:00:00 INFO  message". A terminal gets "12:00:00 message",
// with the level only of warnings and errors, wrapped to its width.
//
// Any thread may log; a line is written whole. Results (samples, tables, plots) go to standard output instead.
#pragma once

#include <fmt/format.h>

#include <string_view>
#include <utility>

namespace rhea {

enum class LogLevel { kInfo, kWarning, kError };

// Whether to write colours to this descriptor: it is a terminal that is not "dumb", and NO_COLOR is not set.
bool wants_colour(int descriptor);

void log_line(LogLevel level, std::string_view message);

// Prints results to standard output, on a terminal wrapped as log lines are.
void print_wrapped(std::string_view text);

// Which rank this process is. Ranks other than 0 log only warnings and errors, prefixed with "rank N".
void set_log_rank(int rank);
int log_rank();

// How a progress bar removes itself before each log line and redraws itself after it. Both functions run under the log's lock.
struct LogInterruption {
  void (*before)(void* context) = nullptr;
  void (*after)(void* context) = nullptr;
  void* context = nullptr;
};
// They run in the order in which they were added.
void add_log_interruption(LogInterruption interruption);
void remove_log_interruption(const void* context);

template <class... Args>
void log_info(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kInfo, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_warning(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kWarning, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_error(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kError, fmt::format(format, std::forward<Args>(args)...));
}

}  // namespace rhea
