// The quiet terminal of a training run, and its log file.
//
// A detail is output that a terminal does without. The log file, pipes and files get it like any other line. Only Rhea's own
// output is marked as a detail, so what a recipe logs is always shown.
#pragma once

#include "rhea/core/log.h"

#include <filesystem>

namespace rhea {

// Marks what this thread logs and prints as details while it lives, except warnings and errors.
class DetailScope {
 public:
  explicit DetailScope(bool is_detail = true);
  DetailScope(const DetailScope&) = delete;
  DetailScope& operator=(const DetailScope&) = delete;
  ~DetailScope();

 private:
  bool was_detail_;
};

template <class... Args>
void log_detail(fmt::format_string<Args...> format, Args&&... args) {
  const DetailScope details;
  log_info(format, std::forward<Args>(args)...);
}

// Prints a result to standard output and the log file, as print_wrapped() does, but keeps its lines.
void print_unwrapped(std::string_view text);

// Tells whether a person reads this descriptor: it is a terminal, or the Python package shows it with a progress bar.
bool is_watched(int descriptor);

// Hides details from now on, if standard error is watched and set_verbose() was not called.
void hide_details();
bool hides_details();
void set_verbose();

// Appends everything to this file, starting with what no file has received yet. If a write fails, details are shown again.
// An empty path keeps the lines for the next file.
void set_log_file(const std::filesystem::path& path);

// Stops hiding details, and shows those that no log file has received.
void show_details();

}  // namespace rhea
