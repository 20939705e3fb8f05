#include "rhea/core/log.h"

#include "rhea/core/descriptor.h"
#include "rhea/core/log_details.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/progress_bar.h"
#include "rhea/core/secrets.h"

#include <fcntl.h>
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
  bool is_verbose = false;
  bool hides_details = false;
  std::filesystem::path file;
  std::string unsaved;          // what the file gets once it is set
  std::string unsaved_details;  // the hidden lines among it
};

bool& is_in_detail_scope() {
  thread_local bool is_detail = false;
  return is_detail;
}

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

std::string without_colors(std::string text) {
  for (std::size_t begin = text.find("\033["); begin != std::string::npos; begin = text.find("\033[", begin)) {
    const std::size_t last = std::min(text.find_first_not_of("0123456789;", begin + 2), text.size() - 1);
    text.erase(begin, last - begin + 1);
  }
  return text;
}

// The functions from here on need the log's lock.
void write_past_bars(std::FILE* stream, std::string_view text) {
  for (const LogInterruption& interruption : state().interruptions) {
    if (interruption.before != nullptr) {
      interruption.before(interruption.context);
    }
  }
  std::fwrite(text.data(), 1, text.size(), stream);
  std::fflush(stream);
  for (const LogInterruption& interruption : state().interruptions) {
    if (interruption.after != nullptr) {
      interruption.after(interruption.context);
    }
  }
}

void stop_hiding(LogState& log) {
  log.hides_details = false;
  if (!log.unsaved_details.empty()) {
    write_past_bars(stderr, std::exchange(log.unsaved_details, {}));
  }
}

// Opens the file each time: all ranks share it, and a network file system finds its end only on opening.
void append_unsaved(LogState& log) {
  const std::string text = without_colors(std::exchange(log.unsaved, {}));
  const Descriptor file(open(log.file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (file && write(file.get(), text.data(), text.size()) == std::ssize(text)) {
    log.unsaved_details.clear();
  } else if (log.hides_details) {
    write_past_bars(stderr, fmt::format("{} cannot write to {}, so all lines are shown here\n",
                                        line_head(LogLevel::kWarning, log.is_terminal), log.file.string()));
    stop_hiding(log);
  }
}

void save_to_log(LogState& log, std::string_view text) {
  constexpr std::size_t kMostUnsavedBytes = 1 << 20;  // a server logs without end, and never sets a file
  if (log.file.empty() && log.unsaved.size() > kMostUnsavedBytes) {
    stop_hiding(log);
    return;
  }
  log.unsaved += text;
  if (!log.file.empty() && !log.unsaved.empty()) {
    append_unsaved(log);
  }
}

void show_unless_detail(LogState& log, std::FILE* stream, std::string_view text) {
  if (log.hides_details && is_in_detail_scope() && is_watched(fileno(stream))) {
    log.unsaved_details += text;
  } else {
    write_past_bars(stream, text);
  }
}

// Takes the lock itself.
void log_message(LogLevel level, std::string_view kind, std::string_view given, bool may_be_detail) {
  const std::string message = without_credentials(given);
  if (!LogFilter::passes(level, message)) {
    return;
  }
  if (level != LogLevel::kInfo) {
    record_message(level, kind, message);
  }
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
  if (may_be_detail) {
    show_unless_detail(s, stderr, line);
  } else {
    write_past_bars(stderr, line);
  }
  save_to_log(s, fmt::format("{} {}{}\n", line_head(level, /*is_terminal=*/false), rank, message));
}

}  // namespace

DetailScope::DetailScope(bool is_detail) : was_detail_(std::exchange(is_in_detail_scope(), is_detail)) {}

DetailScope::~DetailScope() {
  is_in_detail_scope() = was_detail_;
}

bool is_watched(int descriptor) {
  return isatty(descriptor) != 0 || std::getenv("RHEA_PROGRESS_BAR") != nullptr;
}

void hide_details() {
  const std::lock_guard lock(state().mutex);
  state().hides_details = !state().is_verbose && is_watched(STDERR_FILENO);
}

bool hides_details() {
  const std::lock_guard lock(state().mutex);
  return state().hides_details;
}

void set_verbose() {
  const std::lock_guard lock(state().mutex);
  state().is_verbose = true;
}

void set_log_file(const std::filesystem::path& path) {
  if (std::error_code ignored; std::filesystem::equivalent(path, "/dev/stderr", ignored)) {
    return;  // the shell sends the lines there already
  }
  const std::lock_guard lock(state().mutex);
  state().file = path.empty() ? path : std::filesystem::absolute(path);
  save_to_log(state(), "");
}

void show_details() {
  const std::lock_guard lock(state().mutex);
  stop_hiding(state());
}

bool wants_colour(int descriptor) {
  const char* terminal = std::getenv("TERM");
  const bool dumb = terminal != nullptr && std::string_view(terminal) == "dumb";
  return isatty(descriptor) != 0 && !dumb && std::getenv("NO_COLOR") == nullptr;
}

void print_unwrapped(std::string_view text) {
  const std::lock_guard lock(state().mutex);
  show_unless_detail(state(), stdout, text);
  save_to_log(state(), text);
}

void print_wrapped(std::string_view text) {
  print_unwrapped(wrapped_for(STDOUT_FILENO, text));
}

void set_log_rank(int rank) {
  const std::lock_guard lock(state().mutex);
  state().rank = rank;
}

int log_rank() {
  const std::lock_guard lock(state().mutex);
  return state().rank;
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
  log_message(level, "other", message, /*may_be_detail=*/level == LogLevel::kInfo);
}

void log_warning_of(std::string_view kind, std::string_view message, bool is_detail) {
  const DetailScope details(is_detail);
  log_message(LogLevel::kWarning, kind, message, /*may_be_detail=*/true);
}

}  // namespace rhea
